using System.Globalization;

namespace Loom.Raft.Model;

/// <summary>What keeps the writes of a replica from completing.</summary>
internal enum StallCause : byte
{
    /// <summary>The log of this member is not being flushed.</summary>
    Disk,

    /// <summary>The writes are committed, and this replica does not apply them.</summary>
    Apply,

    /// <summary>The leader has not confirmed that it has received the writes.</summary>
    LinkToLeader,

    /// <summary>The leader has appended the writes, and its entries do not arrive here.</summary>
    LinkFromLeader,

    /// <summary>No majority of the voters stores the writes.</summary>
    Quorum,

    /// <summary>The consensus loop of this member does not run.</summary>
    Loop,
}

/// <summary>
/// Describes work of a replica that is waiting, and when that wait will have lasted too long (rule N7). The reader of
/// the status compares that deadline with the clock, so it also notices a replica that hangs and publishes no new
/// status.
/// </summary>
/// <param name="Cause">What the work waits for.</param>
/// <param name="Since">When the work last made progress, in nanoseconds of the monotonic clock.</param>
/// <param name="OverdueAt">The time from which the replica counts as stalled.</param>
internal sealed record WriteStall(StallCause Cause, long Since, long OverdueAt)
{
    /// <summary>Returns a message that says what is broken, what that means for callers, and where to look.</summary>
    /// <param name="now">The monotonic clock, in ns.</param>
    /// <param name="leader">The name of the member that takes this replica's writes.</param>
    public string Describe(long now, string leader)
    {
        string time = string.Create(CultureInfo.InvariantCulture, $"{(now - Since) / 1e9:0.#} s");
        return Cause switch
        {
            StallCause.Disk =>
                $"The disk of this member has finished no flush for {time}, so writes through it wait. Check the disk of its data directory.",
            StallCause.Apply =>
                $"This replica has applied none of its committed writes for {time}, so their callers wait. Check its disk and its processor.",
            StallCause.LinkToLeader =>
                $"The link to {leader} has carried no write for {time}, so writes through this replica wait. Check that link: it may drop large packets (MTU).",
            StallCause.LinkFromLeader =>
                $"The link from {leader} has not brought the entries of this replica's writes for {time}, so their callers wait. Check that link: it may drop large packets (MTU).",
            StallCause.Quorum =>
                $"No quorum has stored this replica's writes for {time}, so their callers wait. To see which voters or disks are missing, run: loom doctor.",
            _ =>
                $"The consensus loop of this member has not run for {time}, so all calls through it wait. Check its disk, its memory and its processor.",
        };
    }
}
