namespace Loom.AspNetCore.Records;

/// <summary>
/// Describes an index that needs attention, for the doctor. It has no key or value of a record, because it goes into
/// bug reports. Only add fields to it, as to <c>MemberReport</c>.
/// </summary>
internal sealed record IndexReport
{
    /// <summary>
    /// The seconds for which an index may make no progress before the doctor warns, even though the application that
    /// should update it runs.
    /// </summary>
    public const int UnchangedTooLong = 600;

    public string Map { get; set; } = "";

    public string Name { get; set; } = "";

    public bool IsBuilt { get; set; }

    public bool HasBuildFailed { get; set; }

    public bool HasDuplicates { get; set; }

    /// <summary>True if running processes have declared the map, and none of them has this index.</summary>
    public bool IsUnused { get; set; }

    /// <summary>
    /// True if a running process of the application has declared the map. That process builds the index by itself.
    /// </summary>
    public bool HasProcess { get; set; }

    /// <summary>
    /// How many seconds ago this member first saw that the index is not built.
    /// </summary>
    public double UnchangedSeconds { get; set; }
}
