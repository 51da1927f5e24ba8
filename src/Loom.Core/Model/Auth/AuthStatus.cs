namespace Loom.Administration;

/// <summary>Says whether a cluster requires its callers to log in.</summary>
public sealed record AuthStatus
{
    /// <summary>The revision of the store at the time of the call.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Whether authentication is enabled, so that each caller needs a login and a permission.</summary>
    public required bool IsEnabled { get; init; }

    /// <summary>
    /// A counter that grows with each change of users or roles. It is unrelated to <see cref="Revision"/>.
    /// </summary>
    public required long AuthRevision { get; init; }
}
