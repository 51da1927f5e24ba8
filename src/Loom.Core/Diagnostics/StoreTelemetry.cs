using System.Diagnostics;

namespace Loom.Store.Diagnostics;

/// <summary>The name under which a replica, a client and their workers give metrics and spans.</summary>
internal static class StoreTelemetry
{
    public const string Name = "Loom.Store";

    public static readonly ActivitySource Activities = new(Name);
}
