using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>
/// Builds the <see cref="WriteReport"/> of a write from the timings that the members have reported. The stages are
/// measured only by the clock of the member that made the write. The other members contribute durations and never clock
/// readings, so the clocks need not agree.
/// </summary>
internal static class WriteAnalysis
{
    public static WriteReport Report(ObservedWrite write)
    {
        if (write.Entry is not { } entry)
        {
            return write.Known.Failure is null ? WriteCauses.OfSnapshot(write.Known) : write.Known;
        }

        IReadOnlyList<MemberPart> parts = write.Parts;
        MemberPart? leader = parts.FirstOrDefault(part =>
            part.Member.Id == entry.Leader || part.Facts?.Acknowledged is not null
        );
        TimeSpan? appended = LeaderAppended(write, entry, leader);
        MemberWrite Describe(MemberPart part) =>
            part.Member.Id == write.Origin && entry.Durable is { } durable
                ? PartOf(part, leader, appended) with
                {
                    IsDurable = true,
                    DurableAfter = Since(write, durable),
                }
                : PartOf(part, leader, appended);

        WriteReport report = write.Known with
        {
            Leader = entry.Leader == write.Origin ? write.Known.Member : leader?.Member.Name ?? "",
            Stages = Stages(write, entry),
            Members =
            [
                .. parts
                    .Select(Describe)
                    .OrderBy(member => !member.IsDurable)
                    .ThenBy(member => member.DurableAfter ?? TimeSpan.MaxValue),
            ],
        };
        return WriteCauses.Of(report, Ticks(leader?.Facts?.Commit), HolderOf(leader?.Facts?.Holder, parts));
    }

    /// <summary>
    /// Returns the name of the member with a read lease for which a commit had to wait, and for how long. A member that
    /// has since left the cluster is named by its id.
    /// </summary>
    private static (string Name, TimeSpan Wait)? HolderOf(HolderWait? wait, IReadOnlyList<MemberPart> parts) =>
        wait is null
            ? null
            : (
                parts.FirstOrDefault(part => part.Member.Id.Value == wait.Member)?.Member.Name
                    ?? new MemberId(wait.Member).ToString(),
                TimeSpan.FromTicks(wait.Ticks)
            );

    /// <summary>
    /// Splits the duration of a write into stages, or returns null if a timing is missing. Each stage ends at its own
    /// event, or where the previous stage ended if that is later.
    /// </summary>
    private static WriteStages? Stages(ObservedWrite write, EntryTimes entry)
    {
        if (entry is not { Appended: { } appended, Durable: { } durable, Committed: { } committed })
        {
            return null;
        }

        TimeSpan passed = TimeSpan.Zero;
        TimeSpan Until(long moment)
        {
            TimeSpan stage = NotNegative(Since(write, Math.Min(moment, write.Times.Ended)) - passed);
            passed += stage;
            return stage;
        }

        bool isForwarded = write.Times.Sent != 0 && entry.Leader != write.Origin;
        return new WriteStages
        {
            Election = Until(entry.LeaderFound ?? write.Times.Began),
            Queue = Until(isForwarded ? write.Times.Sent : appended),
            Forward = Until(appended),
            Commit = Until(committed),
            Flush = Until(durable),
            Apply = Until(write.Times.Ended),
        };
    }

    /// <summary>
    /// Returns when the leader appended the entry, measured from the start of the write. If the leader is another
    /// member, that is estimated as half a round trip before the entry came back, and never before the write was sent.
    /// </summary>
    private static TimeSpan? LeaderAppended(ObservedWrite write, EntryTimes entry, MemberPart? leader)
    {
        if (entry.Appended is not { } appended)
        {
            return null;
        }

        TimeSpan back = Since(write, appended);
        if (entry.Leader == write.Origin || write.Times.Sent == 0)
        {
            return back;
        }

        TimeSpan way = NotNegative(back - Since(write, write.Times.Sent));
        MemberPart? own = write.Parts.FirstOrDefault(part => part.Member.Id == write.Origin);
        TimeSpan oneWay = ((own is null ? null : NetworkOf(own, leader)) ?? way) / 2;
        return back - (oneWay < way ? oneWay : way);
    }

    private static MemberWrite PartOf(MemberPart part, MemberPart? leader, TimeSpan? appended)
    {
        TimeSpan? acknowledged = AcknowledgedOf(part, leader),
            network = NetworkOf(part, leader),
            disk = Ticks(part.Facts?.Disk);
        return new MemberWrite
        {
            Name = part.Member.Name,
            Datacenter = part.Member.Datacenter,
            Role = part.Member.Role,
            IsDurable = part.Facts?.IsDurable == true || acknowledged is not null,
            DurableAfter = appended + (network / 2) + disk,
            AcknowledgedAfter = appended + acknowledged,
            Network = network,
            Disk = disk,
            Problem = part.Facts is null ? part.Problem : null,
        };
    }

    /// <summary>
    /// Returns the time from the leader's append until a member's acknowledgement. For the leader itself, that is its
    /// own flush.
    /// </summary>
    private static TimeSpan? AcknowledgedOf(MemberPart part, MemberPart? leader) =>
        part == leader ? Ticks(part.Facts?.Disk)
        : leader?.Facts?.Acknowledged?.TryGetValue(part.Member.Id.Value, out long ticks) == true ? Ticks(ticks)
        : null;

    /// <summary>
    /// Returns a member's network time, which is the leader's wait for its acknowledgement less its disk time.
    /// </summary>
    private static TimeSpan? NetworkOf(MemberPart part, MemberPart? leader) =>
        AcknowledgedOf(part, leader) - Ticks(part.Facts?.Disk) is { } rest ? NotNegative(rest) : null;

    private static TimeSpan Since(ObservedWrite write, long moment) =>
        TimeSpan.FromTicks((moment - write.Times.Began) / 100);

    private static TimeSpan? Ticks(long? ticks) => ticks is { } known ? TimeSpan.FromTicks(known) : null;

    private static TimeSpan NotNegative(TimeSpan time) => time < TimeSpan.Zero ? TimeSpan.Zero : time;
}
