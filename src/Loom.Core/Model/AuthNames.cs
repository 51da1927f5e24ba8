namespace Loom.Administration;

/// <summary>A list of users or of roles.</summary>
public sealed record AuthNames
{
    internal AuthNames(Revision revision, IReadOnlyList<string> names)
    {
        Revision = revision;
        Names = names;
    }

    /// <summary>The revision of the store at the time of the call.</summary>
    public Revision Revision { get; }

    /// <summary>The names of the users or roles, in ordinal order.</summary>
    public IReadOnlyList<string> Names { get; }

    /// <summary>These are the roles of a user who was added without a password.</summary>
    internal bool HasNoPassword { get; init; }
}
