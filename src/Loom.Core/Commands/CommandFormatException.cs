namespace Loom.Core.Commands;

/// <summary>Reports a payload that this version of Loom cannot decode.</summary>
/// <remarks>
/// <see cref="IsUnknownVersion"/> tells a newer writer from damage. An entry of a newer version must stop this member,
/// because other members may understand and apply it (decision 0030). A damaged entry is refused by every replica
/// alike. A client's request of either kind is refused before it reaches the log (rule P9).
/// </remarks>
internal sealed class CommandFormatException(string message, bool isUnknownVersion = false, Exception? inner = null)
    : Exception(message, inner)
{
    public bool IsUnknownVersion { get; } = isUnknownVersion;
}
