using System.Globalization;
using System.Text.Json.Nodes;

namespace Loom.Scenarios.Kubernetes;

/// <summary>The fields that all objects and lists of Kubernetes have.</summary>
internal static class KubeObjects
{
    public static string Name(this JsonNode item) => (string)item["metadata"]!["name"]!;

    /// <summary>It is a revision of the store.</summary>
    public static long ResourceVersion(this JsonNode item) =>
        long.Parse((string)item["metadata"]!["resourceVersion"]!, CultureInfo.InvariantCulture);

    public static JsonNode[] Items(this JsonNode list) => [.. list["items"]!.AsArray().Select(item => item!)];
}
