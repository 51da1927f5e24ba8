using System.Text.Json;
using System.Threading.Channels;
using Loom.Core.Diagnostics;
using Loom.Platform;
using Loom.Raft;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Tracing;

/// <summary>
/// Asks all members for their timings of the writes that are slow or traced, and responds to the same request
/// from other members. It asks after the callers have their responses, so it delays no write. One request covers many
/// writes. It asks at most five times a second, and never while no write is waiting.
/// </summary>
internal sealed class EntryReportCollector : IDisposable
{
    private const string Topic = "loom.writes.entries";

    /// <summary>
    /// The maximum number of writes that wait for timings, which all fit into one request of less than 64 KiB. A
    /// further write gets only this member's timings.
    /// </summary>
    private const int MaxWaiting = 1024;

    /// <summary>
    /// The lower limit for writes that are only traced, so that they cannot crowd out slow writes.
    /// </summary>
    private const int MaxWaitingForTraces = 512;

    /// <summary>
    /// The nanoseconds after which a write is reported as it is, even if some member does not have it yet.
    /// </summary>
    private const long Timeout = 5_000_000_000;

    /// <summary>
    /// The number of unanswered requests after which a member is given up. It gets a second request, because the pause
    /// that slowed a write often costs the first response too.
    /// </summary>
    private const int MaxMisses = 2;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    private readonly Channel<ObservedWrite> arrivals = Channel.CreateUnbounded<ObservedWrite>(
        new UnboundedChannelOptions { SingleReader = true }
    );
    private readonly CancellationTokenSource closing = new();
    private readonly RaftNode node;
    private readonly ILogger log;
    private readonly IDisposable registration;
    private int waiting;
    private bool hasWarned;

    public EntryReportCollector(RaftNode node, ILogger log)
    {
        this.node = node;
        this.log = log;
        registration = node.Rpc.Handle(Topic, (request, _) => ValueTask.FromResult(Respond(request.Span)));
        _ = RunAsync(closing.Token);
    }

    /// <summary>Queues a write, so that its timings are collected.</summary>
    /// <param name="write">A write whose log entry is known.</param>
    /// <param name="isKept">True if the write is slow, and not only traced.</param>
    /// <returns>False if too many writes are waiting, or the store is closing. The write is then settled at
    /// once.</returns>
    public bool TryAdd(ObservedWrite write, bool isKept)
    {
        if (
            Interlocked.Increment(ref waiting) <= (isKept ? MaxWaiting : MaxWaitingForTraces)
            && arrivals.Writer.TryWrite(write)
        )
        {
            return true;
        }

        _ = Interlocked.Decrement(ref waiting);
        write.Settle();
        return false;
    }

    /// <summary>
    /// Stops collecting, and returns at once. The writes that are still waiting are settled with what is known.
    /// </summary>
    public void Dispose()
    {
        registration.Dispose();
        _ = arrivals.Writer.TryComplete();
        closing.Cancel();
        closing.Dispose();
    }

    private async Task RunAsync(CancellationToken closed)
    {
        List<ObservedWrite> open = [];
        while (open.Count > 0 || await arrivals.Reader.WaitToReadAsync(CancellationToken.None).ConfigureAwait(false))
        {
            // The pause gives distant members time to acknowledge, and lets more writes join the request.
            await Task.Delay(Pause, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (arrivals.Reader.TryRead(out ObservedWrite? write))
            {
                open.Add(write);
            }

            bool hasAsked = await TryAskAsync(open, closed).ConfigureAwait(false);
            long now = MonotonicClock.Nanoseconds;
            foreach (ObservedWrite write in open)
            {
                if (!hasAsked || now - write.Times.Ended > Timeout || IsComplete(write))
                {
                    Finish(write);
                }
            }

            _ = open.RemoveAll(write => write.Settled.IsCompleted);
        }
    }

    private async Task<bool> TryAskAsync(List<ObservedWrite> writes, CancellationToken closed)
    {
        try
        {
            EntryName[] names = [.. writes.Select(write => new EntryName(write.Known.Index, write.Known.Term))];
            byte[] request = JsonSerializer.SerializeToUtf8Bytes(names, TraceJson.Default.EntryNameArray);
            IReadOnlyList<MemberResponse> responses = await node
                .Rpc.CallAllAsync(Topic, request, ResponseTimeout, closed)
                .ConfigureAwait(false);
            (Member Member, (EntryReport[]? Facts, string? Problem) Said)[] members =
            [
                .. responses.Select(response =>
                    (response.Member, TraceJson.Read(response, TraceJson.Default.EntryReportArray))
                ),
            ];
            for (int i = 0; i < writes.Count; i++)
            {
                ObservedWrite write = writes[i];
                write.Parts =
                [
                    .. members.Select(one =>
                        Merge(
                            write,
                            new MemberPart(one.Member, one.Said.Facts?.ElementAtOrDefault(i), one.Said.Problem)
                        )
                    ),
                ];
            }

            return true;
        }
        catch (Exception) when (closed.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception error)
        {
            Warn(error);
            return false;
        }
    }

    private static MemberPart Merge(ObservedWrite write, MemberPart said)
    {
        MemberPart? earlier = write.Parts.FirstOrDefault(part => part.Member.Id == said.Member.Id);
        return said with
        {
            Facts = said.Facts is null ? earlier?.Facts : earlier?.Facts?.With(said.Facts) ?? said.Facts,
            Misses = said.Problem is null ? 0 : (earlier?.Misses ?? 0) + 1,
        };
    }

    /// <summary>
    /// Returns whether nothing more can be learned about a write. Each responding member must have flushed it, and the
    /// leader must have that member's acknowledgement, unless the leader has changed or no longer responds.
    /// </summary>
    private bool IsComplete(ObservedWrite write)
    {
        MemberPart? leader = write.Parts.FirstOrDefault(part => part.Facts?.Acknowledged is not null);
        bool listens = leader is { Problem: null } && node.Status.Term == write.Known.Term;
        return write.Parts.All(part =>
            part.Misses >= MaxMisses
            || (
                part.Facts is { IsDurable: true }
                && (!listens || part == leader || leader!.Facts!.Acknowledged!.ContainsKey(part.Member.Id.Value))
            )
        );
    }

    private void Finish(ObservedWrite write)
    {
        try
        {
            if (write.Span != default)
            {
                WriteSpans.Emit(write.Span, WriteAnalysis.Report(write));
            }
        }
        catch (Exception error)
        {
            // Emitting spans runs the application's listeners, which may throw anything.
            Warn(error);
        }

        _ = Interlocked.Decrement(ref waiting);
        write.Settle();
    }

    private void Warn(Exception error)
    {
        if (!hasWarned)
        {
            hasWarned = true;
            log.LogWarning(
                StoreEvents.WriteReportFailed,
                error,
                "The report or trace of a write is incomplete. The write itself is not affected. This is logged once"
            );
        }
    }

    private byte[] Respond(ReadOnlySpan<byte> request)
    {
        RaftNodeStatus status = node.Status;
        EntryReport[] facts =
        [
            .. (JsonSerializer.Deserialize(request, TraceJson.Default.EntryNameArray) ?? [])
                .Take(MaxWaiting)
                .Select(entry =>
                    EntryReport.Of(
                        node.TimesOf(entry.Index, entry.Term),
                        status.MemberId,
                        isApplied: status.AppliedIndex >= entry.Index
                    )
                ),
        ];
        return JsonSerializer.SerializeToUtf8Bytes(facts, TraceJson.Default.EntryReportArray);
    }
}
