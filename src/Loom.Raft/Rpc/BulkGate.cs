using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Rpc;

/// <summary>Tells the bulk work that runs through this member for how long it may go on (rule P10).</summary>
/// <remarks>
/// A write needs only a quorum, so bulk work could leave any other replica behind. It therefore gets its time in slices.
/// With each slice a <i>round</i> starts, which waits until all healthy replicas have applied what this member has. The
/// next slice is given when that round has ended. Replicas that keep up end it within the slice, and so cost no time.
/// </remarks>
/// <param name="findLaggard">Waits briefly for all healthy replicas to apply an index. It returns the name of one that
/// has not, or null.</param>
/// <param name="applied">Returns the index of the last entry that this member has applied.</param>
/// <param name="now">The monotonic clock, in nanoseconds.</param>
/// <param name="log">Is told when a round is given up.</param>
internal sealed class BulkGate(Func<long, Task<string?>> findLaggard, Func<long> applied, Func<long> now, ILogger log)
{
    /// <summary>
    /// The time for which bulk work runs without asking again. A replica that applies at a tenth of the rate then lags
    /// by two seconds at most.
    /// </summary>
    public static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The longest round. Bulk work then runs for as long without any, so a replica that can never catch up takes only
    /// half of its time.
    /// </summary>
    public static readonly TimeSpan MaxRound = TimeSpan.FromMinutes(2);

    /// <summary>How long a member holds a request before it responds that a replica is still behind.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(500);

    public static readonly TimeSpan RpcTimeout = TimeSpan.FromSeconds(3);

    private const string Topic = "loom.pace";

    private readonly Lock gate = new();
    private Task round = Task.CompletedTask;
    private long openUntil = long.MinValue;

    /// <summary>Asks an observer's source, which knows the other replicas. Without its response, the work goes on.</summary>
    public static async ValueTask<TimeSpan> AskSourceAsync(MemberRpc rpc, MemberId source, CancellationToken token)
    {
        // An observer's call blocks its thread, which must not be the caller's or one of the pool.
        MemberResponse response = await ForkedWork
            .RunAsync(() => rpc.CallAsync(source, Topic, default, RpcTimeout, token), token)
            .Unwrap()
            .WaitAsync(token)
            .ConfigureAwait(false);
        return response is { Problem: null, Bytes.Length: sizeof(long) }
            ? TimeSpan.FromTicks(BinaryPrimitives.ReadInt64LittleEndian(response.Bytes.Span))
            : Slice;
    }

    /// <summary>Registers the topic of <see cref="AskSourceAsync"/>. An observer needs no gate, and passes null.</summary>
    public static void Serve(MemberRpc rpc, BulkGate? own) =>
        _ = rpc.Handle(
            Topic,
            async (_, token) =>
            {
                TimeSpan allowed = own is null ? Slice : await own.AskAsync(token).ConfigureAwait(false);
                byte[] response = new byte[sizeof(long)];
                BinaryPrimitives.WriteInt64LittleEndian(response, allowed.Ticks);
                return response;
            },
            isForObservers: true
        );

    /// <inheritdoc cref="IRaftNode.AskPaceAsync"/>
    public async ValueTask<TimeSpan> AskAsync(CancellationToken token)
    {
        TimeSpan allowed = TryOpen(out Task running);
        if (allowed > TimeSpan.Zero)
        {
            return allowed;
        }

        await running.WaitAsync(MaxWait, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        token.ThrowIfCancellationRequested();
        return TryOpen(out _);
    }

    /// <summary>Returns what is left of the current slice or a new one. It returns zero while the round holds the work.</summary>
    private TimeSpan TryOpen(out Task running)
    {
        lock (gate)
        {
            long at = now();
            if (at >= openUntil && round.IsCompleted)
            {
                openUntil = at + Nanoseconds(Slice);
                long index = applied();

                // All callers share the round, so it must not carry the trace of one.
                using (ExecutionContext.SuppressFlow())
                {
                    round = Task.Run(() => RunRoundAsync(index, at));
                }
            }

            running = round;
            return TimeSpan.FromTicks(Math.Max(0, openUntil - at) / TimeSpan.NanosecondsPerTick);
        }
    }

    private async Task RunRoundAsync(long index, long began)
    {
        while (await findLaggard(index).ConfigureAwait(false) is { } laggard)
        {
            if (now() - began >= Nanoseconds(MaxRound))
            {
                GiveUp(laggard);
                return;
            }
        }
    }

    private void GiveUp(string laggard)
    {
        log.LogWarning(
            RaftEvents.BulkWorkGoesOn,
            "Bulk work has waited {Minutes} minutes for the replica {Replica} to catch up. It now goes on for as long without waiting, so that replica may fall further behind. Check its CPU, disk and network",
            MaxRound.TotalMinutes,
            laggard
        );
        lock (gate)
        {
            openUntil = now() + Nanoseconds(MaxRound);
        }
    }

    private static long Nanoseconds(TimeSpan time) => time.Ticks * TimeSpan.NanosecondsPerTick;
}
