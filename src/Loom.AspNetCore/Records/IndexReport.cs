namespace Loom.AspNetCore.Records;

/// <summary>
/// Describes an index that needs attention, for the doctor. It has no key or value of a record, because it goes into
/// bug reports. Only add fields to it, as to <c>MemberReport</c>.
/// </summary>
internal sealed record IndexReport
{
    /// <summary>The seconds without progress after which the doctor warns, even though the application runs.</summary>
    public const int UnchangedTooLong = 600;

    public string Map { get; set; } = "";

    public string Name { get; set; } = "";

    public bool IsBuilt { get; set; }

    public bool HasBuildFailed { get; set; }

    public bool HasDuplicates { get; set; }

    /// <summary>How many records the application has not indexed yet.</summary>
    public long Pending { get; set; }

    /// <summary>
    /// True if a running process has declared the map. That process builds the index and indexes pending records by
    /// itself.
    /// </summary>
    public bool HasProcess { get; set; }

    /// <summary>
    /// How many seconds ago this member first saw the index unbuilt, or saw its first pending record.
    /// </summary>
    public double UnchangedSeconds { get; set; }
}
