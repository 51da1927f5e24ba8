namespace Loom.Administration;

/// <summary>A list of users or of roles.</summary>
public sealed record AuthNames
{
    /// <summary>The revision of the store at the time of the call.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The names of the users or roles, in ordinal order.</summary>
    public required IReadOnlyList<string> Names { get; init; }

    /// <summary>Whether the names are the roles of a user who was added without a password.</summary>
    internal bool HasNoPassword { get; init; }
}
