namespace Loom.Administration;

/// <summary>Names of users or roles, in ordinal order.</summary>
/// <param name="Revision">The store's revision then.</param>
/// <param name="Names">They.</param>
public sealed record AuthNames(Revision Revision, IReadOnlyList<string> Names)
{
    /// <summary>These are the roles of a user who was added without a password.</summary>
    internal bool HasNoPassword { get; init; }
}
