using System.Text.Json;
using System.Threading.Channels;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Tracing;

/// <summary>
/// Asks all members for their part in the observed writes, after the callers have their responses. It also serves that
/// request for this member. One request names many writes. There are five rounds a second at most, and none while no
/// write waits.
/// </summary>
internal sealed class EntryReportCollector : IDisposable
{
    private const string Topic = "loom.writes.entries";

    /// <summary>Writes that wait, all in one request of less than 64 KiB. Another one keeps this member's facts only.</summary>
    private const int MaxWaiting = 1024;

    /// <summary>Traces get a part of the places, so that they cannot crowd out slow and recorded writes.</summary>
    private const int MaxWaitingForTraces = 512;

    /// <summary>After this time (ns) a report says that a member does not have the write yet.</summary>
    private const long Timeout = 5_000_000_000;

    /// <summary>A member gets a second request: the pause that slowed a write often costs the first response too.</summary>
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

    /// <summary>False: too many wait, or the store closes. The write is settled then.</summary>
    /// <param name="write">With an entry.</param>
    /// <param name="isKept">It is slow or recorded, and not only traced.</param>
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

    /// <summary>Waits for nothing. The writes that still wait are settled with what is known.</summary>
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
            // Far members get the time to acknowledge, and more writes join the request.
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

    /// <summary>Each member that responds has the write, and the leader has heard so, as far as it still listens.</summary>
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
            // The application's listeners run in there.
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
