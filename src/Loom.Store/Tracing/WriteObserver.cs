using System.Diagnostics;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Commands;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Tracing;

/// <summary>
/// Inspects each write of this member when it ends, and keeps those that are slow or traced. Any other write
/// costs only a few comparisons, without a clock reading, a lock or an allocation.
/// </summary>
internal sealed class WriteObserver : IDisposable
{
    private const int MaxKeyBytes = 256;

    private readonly RaftNode node;
    private readonly string name;
    private readonly EntryReportCollector collector;

    public WriteObserver(RaftNode node, string name, ILogger log)
    {
        this.node = node;
        this.name = name;
        collector = new EntryReportCollector(node, log);
        Slowest = new SlowestWritesRpc(node.Rpc, Slow);
    }

    public SlowList Slow { get; } = new();

    public TopWriters Writers { get; } = new();

    public SlowestWritesRpc Slowest { get; }

    /// <summary>
    /// Notes a write that this member has applied. A write that the state has refused counts too, because it took just
    /// as long.
    /// </summary>
    public void Written(Command command, int bytes, in ProposalResult response, Activity? span)
    {
        ProposalTimes times = response.Times;
        if (span is not { Recorded: true } && !Slow.MayTake(times))
        {
            return;
        }

        long index = times.Term == 0 ? 0 : response.Index;
        ObservedWrite write = new()
        {
            Known = Describe(command, bytes, times, span) with { Index = index, Term = times.Term },
            Origin = node.Status.MemberId,
            Times = times,
            Entry = index == 0 ? null : node.TimesOf(index, times.Term),
            Span = span is { Recorded: true } ? span.Context : default,
        };
        bool isKept = Slow.TryTake(write);
        if (span is { Recorded: true })
        {
            WriteSpans.Tag(span, write);
        }

        if (write.Entry is null || (!isKept && write.Span == default))
        {
            write.Settle();
        }
        else if (!collector.TryAdd(write, isKept))
        {
            _ = span?.SetTag("loom.details.dropped", true);
        }
    }

    /// <summary>
    /// Notes a write whose caller got an error instead of a response. Such writes are often the slowest.
    /// </summary>
    public void Failed(Command command, int bytes, RaftException error, Activity? span)
    {
        long now = MonotonicClock.Nanoseconds;
        ProposalTimes times = new(0, now - (error.Waited.Ticks * 100), 0, now);
        if (!Slow.MayTake(times))
        {
            return;
        }

        RaftNodeStatus status = node.Status;
        ObservedWrite write = new()
        {
            Known = WriteCauses.OfFailure(Describe(command, bytes, times, span), error, status, node.Configuration),
            Origin = status.MemberId,
            Times = times,
        };
        write.Settle();
        _ = Slow.TryTake(write);
    }

    public void Dispose()
    {
        Slowest.Dispose();
        collector.Dispose();
    }

    private WriteReport Describe(Command command, int bytes, ProposalTimes times, Activity? span)
    {
        ReadOnlySpan<byte> key = CommandLabel.KeyOf(command).Span;
        return new WriteReport
        {
            Member = name,
            Operation = CommandTable.Of(command.Kind).Label,
            Key = key[..Math.Min(key.Length, MaxKeyBytes)].ToArray(),
            Bytes = bytes,
            Began = DateTimeOffset.UtcNow.AddTicks((times.Began - MonotonicClock.Nanoseconds) / 100),
            Duration = TimeSpan.FromTicks((times.Ended - times.Began) / 100),
            TraceId = span is { Recorded: true } ? span.TraceId.ToHexString() : null,
        };
    }
}
