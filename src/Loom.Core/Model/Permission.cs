namespace Loom.Administration;

/// <summary>What a role permits on a range of keys.</summary>
/// <param name="Kind">Reading, writing or both.</param>
/// <param name="Range">The keys. A range between two keys must not be empty: its End is above its Start.</param>
public sealed record Permission(PermissionKind Kind, KeyRange Range);
