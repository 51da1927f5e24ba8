using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>
/// Where the time of one write went, and which members had it on their disks. Each duration was measured on one
/// machine, so the clocks of the members may differ. <see cref="ILoomDiagnostics.RecordWrites"/> and
/// <see cref="ILoomDiagnostics.SlowestWritesAsync"/> give reports.
/// </summary>
public sealed record WriteReport
{
    /// <summary>The name of the member on which the write was made.</summary>
    public string Member { get; init; } = "";

    /// <summary>What it was, such as <c>put</c>, <c>delete</c>, <c>transaction</c> or <c>lease grant</c>.</summary>
    public string Operation { get; init; } = "";

    /// <summary>
    /// The first key that it names for writing, cut to 256 bytes. Empty: it has none, or the caller may not see it.
    /// </summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Its size in the log, in bytes.</summary>
    public int Bytes { get; init; }

    /// <summary>When it began, by the clock of the member that gives this report.</summary>
    public DateTimeOffset Began { get; init; }

    /// <summary>From its proposal until <see cref="Member"/> had applied it, or until it failed.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Why the caller got no response from the cluster. Null: it got one.</summary>
    public string? Failure { get; init; }

    /// <summary>The index of its entry in the log. 0: it failed, or a snapshot brought its outcome.</summary>
    public long Index { get; init; }

    /// <summary>The term of that entry; 0 with <see cref="Index"/>.</summary>
    public long Term { get; init; }

    /// <summary>The name of the leader that appended it. Empty: not known.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The parts of <see cref="Duration"/>. Null: they are not known, as for a write that failed.</summary>
    public WriteStages? Stages { get; init; }

    /// <summary>All members, the first to have the write first. Empty if <see cref="Index"/> is 0.</summary>
    public IReadOnlyList<MemberWrite> Members { get; init; } = [];

    /// <summary>For each datacenter, the member that had the write on its disk first.</summary>
    [JsonIgnore]
    public IReadOnlyList<MemberWrite> Datacenters => [.. Members.DistinctBy(member => member.Datacenter)];

    /// <summary>What took the most time.</summary>
    public WriteCause Cause { get; init; }

    /// <summary>The name of the member to look at for <see cref="Cause"/>. Empty: there is none.</summary>
    public string CauseMember { get; init; } = "";

    /// <summary>The cause as a sentence for people. Its words may change between versions.</summary>
    public string Explanation { get; init; } = "";

    /// <summary>What to do if that is too slow, for people.</summary>
    public string Advice { get; init; } = "";

    /// <summary>The id of its trace, as 32 hexadecimal digits. Null: it was not traced.</summary>
    public string? TraceId { get; init; }
}
