namespace Loom.Administration;

/// <summary>What a role permits, by range.</summary>
/// <param name="Revision">The store's revision then.</param>
/// <param name="Permissions">Each range once.</param>
public sealed record AuthPermissions(Revision Revision, IReadOnlyList<Permission> Permissions);
