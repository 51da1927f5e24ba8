using System.Buffers.Binary;
using System.Text;
using Loom.Raft.Observers;
using Loom.Raft.Rpc;

namespace Loom.Raft.Host;

/// <summary>Waits until all healthy members and observers have applied an entry (rule P10).</summary>
/// <remarks>
/// The leader knows only what the members have flushed, and nothing of their observers. So each member is asked, and
/// responds for itself and the observers that it feeds. The request is an index (i64). The response is the name of a
/// replica that is still on its way there, or empty.
/// </remarks>
internal sealed class AppliedBarrier
{
    private const string Topic = "loom.applied";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly ReplicaHost host;
    private readonly Lock gate = new();
    private readonly ApplyProgress own = new();

    // The members that have failed to respond, each with the newest request to it, for which nothing waits. Only
    // FindLaggardAsync uses it.
    private readonly SortedDictionary<MemberId, Task<MemberResponse>> silent = [];

    public AppliedBarrier(ReplicaHost host)
    {
        this.host = host;
        _ = host.Rpc.Handle(Topic, (request, token) => new(RespondAsync(request, token)));
    }

    /// <summary>Waits briefly for all healthy replicas to apply an index. Only one call runs at a time.</summary>
    /// <returns>The name of a healthy replica that has not applied it yet, or null if there is none.</returns>
    public async Task<string?> FindLaggardAsync(long index)
    {
        Configuration members = host.Board.Listed;
        await AskSilentAgainAsync(members).ConfigureAwait(false);
        MemberId[] asked = [.. members.Members.Select(member => member.Id).Where(id => !silent.ContainsKey(id))];
        Task<MemberResponse>[] calls = [.. asked.Select(id => CallAsync(id, index))];
        MemberResponse[] responses = await Task.WhenAll(calls).ConfigureAwait(false);
        string? laggard = null;
        for (int i = 0; i < asked.Length; i++)
        {
            if (responses[i].Problem is not null)
            {
                silent[asked[i]] = calls[i];
            }
            else if (!responses[i].Bytes.IsEmpty)
            {
                laggard ??= Encoding.UTF8.GetString(responses[i].Bytes.Span);
            }
        }

        return host.Context.IsStopping ? null : laggard;
    }

    /// <summary>
    /// Forgets the silent members that have responded or left, and asks the others again. That happens in the background,
    /// because such a member would otherwise cost each round the whole timeout.
    /// </summary>
    private async Task AskSilentAgainAsync(Configuration members)
    {
        foreach ((MemberId member, Task<MemberResponse> call) in silent.Where(pair => pair.Value.IsCompleted).ToArray())
        {
            MemberResponse response = await call.ConfigureAwait(false);
            if (response.Problem is null || members.Find(member) is null)
            {
                _ = silent.Remove(member);
            }
            else
            {
                silent[member] = CallAsync(member, index: 0);
            }
        }
    }

    private Task<MemberResponse> CallAsync(MemberId member, long index)
    {
        byte[] request = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(request, index);
        return host.Rpc.CallAsync(member, Topic, request, BulkGate.RpcTimeout);
    }

    private async Task<byte[]> RespondAsync(ReadOnlyMemory<byte> request, CancellationToken token)
    {
        long index = BinaryPrimitives.ReadInt64LittleEndian(request.Span);
        long until = host.Now + (BulkGate.MaxWait.Ticks * TimeSpan.NanosecondsPerTick);
        while (true)
        {
            // This comes first, because it also asks the observers to report.
            string? observer = await host.Feed.Thread.FindLaggardAsync(index).WaitAsync(token).ConfigureAwait(false);
            string? laggard = IsApproaching(index) ? host.Context.Options.Name : observer;
            if (laggard is null || host.Now >= until)
            {
                return laggard is null ? [] : Encoding.UTF8.GetBytes($"'{laggard}'");
            }

            await Task.Delay(PollInterval, token).ConfigureAwait(false);
        }
    }

    private bool IsApproaching(long index)
    {
        lock (gate)
        {
            long now = host.Now;
            own.Note(new(host.Board.Status.AppliedIndex, host.Context.Options.AppliedCommands()), now);
            return own.IsApproaching(index, now);
        }
    }
}
