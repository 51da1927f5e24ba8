using Grpc.Core;
using Loom.Client.Translation;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Holds writes back until the cluster has formed, and refuses them as "not applied" while the client is still waiting.
/// </summary>
/// <remarks>Until its cluster has formed a member applies nothing, but the store says so only after three election
/// timeouts. A client with a shorter deadline would have left by then, and would have to treat the outcome of its write
/// as unknown. So a write waits here for at most half of the time to its deadline.</remarks>
internal sealed class FormationGate(ILoomReplica store, TimeSpan electionTimeout, IApiAdapter? adapter)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private volatile bool formed;

    /// <summary>
    /// Completes when a gRPC call may be served. Only a write waits, and only until the members have formed their
    /// cluster.
    /// </summary>
    /// <exception cref="RpcException">Unavailable, if the cluster has not formed in time. Nothing was
    /// applied.</exception>
    public ValueTask PassAsync(ServerCallContext context) =>
        formed || !Writes(context.Method) || IsLocalLogin(context)
            ? ValueTask.CompletedTask
            : new ValueTask(WaitAsync(context));

    /// <summary>
    /// Returns whether the call is a login that accepts a token which is valid only on this member. Such a login need
    /// not wait for the cluster to form, because it writes nothing, and its caller must get on to the status, which
    /// says what the cluster is missing.
    /// </summary>
    private static bool IsLocalLogin(ServerCallContext context) =>
        context.Method == "/loom.v1.Users/LogIn"
        && context.GetHttpContext().Request.Headers.ContainsKey(CallMetadata.AllowLocalLogin);

    private bool Writes(string method) =>
        method == "/loom.v1.Data/Write"
        || method.StartsWith("/loom.v1.Users/", StringComparison.Ordinal)
        || adapter?.IsWrite(method) == true;

    private async Task WaitAsync(ServerCallContext context)
    {
        DateTime now = DateTime.UtcNow;
        DateTime until = now + (3 * electionTimeout);
        if (context.Deadline != DateTime.MaxValue && now + ((context.Deadline - now) / 2) is var early && early < until)
        {
            until = early;
        }

        while (store.Status.Raft is { ClusterId: 0, Failure: null } raft)
        {
            if (DateTime.UtcNow >= until)
            {
                throw GrpcErrors.From(
                    new LoomException(
                        LoomErrorCode.NoQuorum,
                        $"{(raft.HeardClusterId == 0 ? "The cluster has not formed yet" : "This member has no data")}: {raft.Problem?.TrimEnd('.') ?? "the last members are being heard"}. Outcome of this write: not applied. Start the missing members, and try again.",
                        WriteOutcome.NotApplied
                    )
                );
            }

            await Task.Delay(Pause, context.CancellationToken);
        }

        formed = true;
    }
}
