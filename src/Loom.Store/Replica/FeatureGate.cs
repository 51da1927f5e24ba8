using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>Keeps commands out of the log that a member of an older version cannot read (0030).</summary>
/// <param name="node">Knows the feature level, and the members.</param>
/// <param name="timeout">A cluster that has just formed, or whose last member was just upgraded, gets this time to
/// raise its level.</param>
/// <param name="time">The host's clock.</param>
internal sealed class FeatureGate(IRaftNode node, TimeSpan timeout, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // The level never falls, so it is not looked up again.
    private volatile int reached = FeatureLevel.First;

    /// <summary>Returns once all members can read the command.</summary>
    /// <exception cref="LoomException">OlderMember: one of them cannot. NoQuorum: it is not known.</exception>
    public ValueTask RequireAsync(ReadOnlySpan<byte> payload, CancellationToken cancellationToken) =>
        CommandLevel.Of(payload) is var level && level <= reached
            ? ValueTask.CompletedTask
            : WaitAsync(level, CommandWriter.Describe(payload), cancellationToken);

    private async ValueTask WaitAsync(int level, string what, CancellationToken cancellationToken)
    {
        long began = time.GetTimestamp();
        while (true)
        {
            RaftNodeStatus status = node.Status;
            // A node that has ended refuses the command itself.
            if (status.FeatureLevel >= level || status.Role is NodeRole.Stopped or NodeRole.Failed)
            {
                reached = Math.Max(reached, status.FeatureLevel);
                return;
            }

            if (status.NoQuorum)
            {
                throw Refusals.ToException(LoomErrorCode.NoQuorum);
            }

            string[] old = Names(status, peer => peer.ProtocolVersion > 0 && peer.ProtocolVersion < level);
            if (old.Length > 0)
            {
                throw NodeErrors.OlderMember(old, isKnown: true, what);
            }

            if (time.GetElapsedTime(began) >= timeout)
            {
                throw NodeErrors.OlderMember(Names(status, peer => !peer.Connected), isKnown: false, what);
            }

            await PauseAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private Task PauseAsync(CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested
            ? throw new OperationCanceledException("The call was cancelled. Nothing was applied.", cancellationToken)
            : Task.Delay(Pause, time, CancellationToken.None);

    private string[] Names(RaftNodeStatus status, Func<PeerStatus, bool> which) =>
        [.. status.Peers.Where(which).Select(peer => node.Configuration.Find(peer.Id)?.Name ?? $"{peer.Id}")];
}
