using System.Diagnostics;

namespace Loom.Core.Diagnostics;

/// <summary>The name under which replicas, clients and their workers publish metrics and tracing spans.</summary>
internal static class StoreTelemetry
{
    public const string Name = "Loom.Store";

    public static readonly ActivitySource Activities = new(Name);
}
