namespace Loom.Administration;

/// <summary>Whether callers are asked who they are.</summary>
public sealed record AuthStatus
{
    /// <summary>The store's revision then.</summary>
    public required Revision Revision { get; init; }

    /// <summary>They are.</summary>
    public required bool IsEnabled { get; init; }

    /// <summary>Counts changes of users and roles.</summary>
    public required long AuthRevision { get; init; }
}
