using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Security;

internal sealed record NameOutput(string Name) : IJsonOutput;

internal sealed record UserOutput(string Name, IEnumerable<RoleOutput> Roles) : IJsonOutput;

internal sealed record RoleOutput(string Name, IReadOnlyList<PermissionOutput> Permissions) : IJsonOutput;

/// <summary>Its range is "key", "prefix", "from-key" or "range". Only the last has an end.</summary>
internal sealed record PermissionOutput(
    string Access,
    string Range,
    string? Key,
    byte[]? KeyBase64,
    string? End,
    byte[]? EndBase64
);

internal sealed record AuthOutput(bool Enabled) : IJsonOutput;

/// <summary>A user or a role was changed.</summary>
internal sealed record AccessChangeOutput(string Change, string? User, string? Role) : IJsonOutput;
