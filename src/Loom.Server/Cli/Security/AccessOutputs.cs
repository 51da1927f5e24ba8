using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Security;

/// <summary>One name in the JSON output of <c>loom user list</c> or <c>loom role list</c>.</summary>
internal sealed record NameOutput(string Name) : IJsonOutput;

/// <summary>The JSON output of <c>loom user show</c>.</summary>
internal sealed record UserOutput(string Name, IEnumerable<RoleOutput> Roles) : IJsonOutput;

/// <summary>A role with its permissions, in JSON output.</summary>
internal sealed record RoleOutput(string Name, IReadOnlyList<PermissionOutput> Permissions) : IJsonOutput;

/// <summary>
/// One permission of a role, in JSON output. <c>Range</c> is "key", "prefix", "from-key" or "range", and only the last
/// has an end.
/// </summary>
internal sealed record PermissionOutput(
    string Access,
    string Range,
    string? Key,
    byte[]? KeyBase64,
    string? End,
    byte[]? EndBase64
);

/// <summary>The JSON output of <c>loom auth</c>.</summary>
internal sealed record AuthOutput(bool Enabled) : IJsonOutput;

/// <summary>The JSON output for a change to a user or a role.</summary>
internal sealed record AccessChangeOutput(string Change, string? User, string? Role) : IJsonOutput;
