namespace Loom.AspNetCore.Records;

/// <summary>
/// Describes an index that needs attention, for the doctor. It has no key or value of a record, because it goes into
/// bug reports. Only add fields to it, as to <c>MemberReport</c>.
/// </summary>
internal sealed record IndexReport
{
    public string Map { get; set; } = "";

    public string Name { get; set; } = "";

    public bool IsBuilt { get; set; }

    /// <summary>True if the build has stopped, or if queries cannot use the index because of some records.</summary>
    public bool HasProblem { get; set; }

    public bool HasDuplicates { get; set; }

    /// <summary>True if no query has used the index for a week, and no writer has declared it.</summary>
    public bool IsUnused { get; set; }
}
