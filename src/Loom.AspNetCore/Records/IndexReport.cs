namespace Loom.AspNetCore.Records;

/// <summary>
/// An index that needs attention, for the doctor. It goes into bug reports, so it has no key or value of a record.
/// Fields are only added, as in <c>MemberReport</c>.
/// </summary>
internal sealed record IndexReport
{
    /// <summary>A running application that has made no progress for so many seconds is worth a warning.</summary>
    public const int UnchangedTooLong = 600;

    public string Map { get; set; } = "";

    public string Name { get; set; } = "";

    public bool IsBuilt { get; set; }

    public bool HasBuildFailed { get; set; }

    public bool HasDuplicates { get; set; }

    /// <summary>How many records the application has not indexed yet.</summary>
    public long Pending { get; set; }

    /// <summary>A running process has declared the map, so it builds the index and indexes pending records by itself.</summary>
    public bool HasProcess { get; set; }

    /// <summary>How long ago this member first saw the index unbuilt, or saw its first pending record.</summary>
    public double UnchangedSeconds { get; set; }
}
