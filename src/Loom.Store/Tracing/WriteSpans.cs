using System.Diagnostics;
using Loom.Core.Diagnostics;
using Loom.Raft.Diagnostics;

namespace Loom.Store.Tracing;

/// <summary>
/// Turns the report of a write into child spans of the write's own span. The member that made the write creates all of
/// them afterwards, by its own clock. So no trace context travels in the log, and the other members need no exporter.
/// No span holds a key.
/// </summary>
internal static class WriteSpans
{
    private const string Datacenter = "loom.datacenter";

    /// <summary>Adds the tags that are already known to the write's own span, while that is still open.</summary>
    public static void Tag(Activity span, ObservedWrite write) =>
        span.SetTag(MemberMeter.MemberTag, write.Known.Member)
            .SetTag("loom.bytes", write.Known.Bytes)
            .SetTag("loom.index", write.Known.Index)
            .SetTag("loom.term", write.Known.Term);

    public static void Emit(ActivityContext write, WriteReport report)
    {
        EmitStages(write, report);
        TimeSpan replicated = report.Stages is { } stages ? stages.Election + stages.Queue : TimeSpan.Zero;
        foreach (IGrouping<string, MemberWrite> datacenter in report.Members.GroupBy(member => member.Datacenter))
        {
            // A datacenter has acknowledged when its first member has.
            MemberWrite first = datacenter.MinBy(member => EndOf(member) ?? TimeSpan.MaxValue)!;
            TimeSpan from = datacenter.Min(BeginOf) ?? replicated;
            using Activity? span = Start(write, $"{Datacenter} {datacenter.Key}", report, from, EndOf(first));
            if (span is null)
            {
                continue;
            }

            _ = span.SetTag(Datacenter, datacenter.Key);
            SetStatus(span, first);
            foreach (MemberWrite member in datacenter)
            {
                EmitMember(span.Context, report, member, BeginOf(member) ?? from);
            }
        }
    }

    private static void EmitStages(ActivityContext write, WriteReport report)
    {
        if (report.Stages is not { } stages)
        {
            return;
        }

        TimeSpan from = TimeSpan.Zero;
        foreach (
            (string name, TimeSpan took) in (ReadOnlySpan<(string, TimeSpan)>)
                [
                    ("loom.election", stages.Election),
                    ("loom.queue", stages.Queue),
                    ("loom.forward", stages.Forward),
                    ("loom.commit", stages.Commit),
                    ("loom.flush", stages.Flush),
                    ("loom.apply", stages.Apply),
                ]
        )
        {
            if (took > TimeSpan.Zero)
            {
                Start(write, name, report, from, from + took)?.Dispose();
                from += took;
            }
        }
    }

    private static void EmitMember(ActivityContext datacenter, WriteReport report, MemberWrite member, TimeSpan from)
    {
        using Activity? span = Start(datacenter, $"loom.member {member.Name}", report, from, EndOf(member));
        if (span is null)
        {
            return;
        }

        _ = span.SetTag(MemberMeter.MemberTag, member.Name)
            .SetTag(Datacenter, member.Datacenter)
            .SetTag("loom.role", member.Role.ToString().ToLowerInvariant())
            .SetTag("loom.leader", member.Name == report.Leader)
            .SetTag("loom.network.ms", member.Network?.TotalMilliseconds)
            .SetTag("loom.disk.ms", member.Disk?.TotalMilliseconds);
        SetStatus(span, member);
        if (member is { DurableAfter: { } durable, Disk: { } disk })
        {
            Start(span.Context, "loom.disk", report, durable - disk, durable)?.Dispose();
        }
    }

    private static void SetStatus(Activity span, MemberWrite member)
    {
        _ = span.SetTag("loom.durable", member.IsDurable);
        if (!member.IsDurable)
        {
            _ = span.SetStatus(
                ActivityStatusCode.Error,
                member.Problem ?? $"{member.Name} did not have the write on its disk when it was asked."
            );
        }
    }

    private static TimeSpan? BeginOf(MemberWrite member) => member.AcknowledgedAfter - member.Network - member.Disk;

    private static TimeSpan? EndOf(MemberWrite member) => member.AcknowledgedAfter ?? member.DurableAfter;

    private static Activity? Start(ActivityContext parent, string name, WriteReport report, TimeSpan from, TimeSpan? to)
    {
        DateTimeOffset began = report.Began + from;

        // Give the span at least one tick. Otherwise disposing of it would set its end to the current time.
        long ticks = Math.Max(1, (to - from)?.Ticks ?? 0);
        return StoreTelemetry
            .Activities.StartActivity(name, ActivityKind.Internal, parent, startTime: began)
            ?.SetEndTime(began.UtcDateTime.AddTicks(ticks));
    }
}
