using System.Text.Json.Nodes;
using Loom.TestSupport;

namespace Loom.Scenarios.Helm;

/// <summary>The one container of a pod, as a process.</summary>
internal sealed class Pod(string name, JsonNode spec) : WatchedProcess
{
    public string Name => name;

    /// <summary>What its next start follows.</summary>
    public JsonNode Spec { get; set; } = spec;

    public JsonNode Container => Spec["containers"]![0]!;

    /// <summary>Each start gets another one.</summary>
    public string Address { get; set; } = "";

    public Dictionary<string, string> Variables { get; set; } = [];

    public string UrlOf(string probe)
    {
        JsonNode get = Container[probe]!["httpGet"]!;
        JsonNode port = Container["ports"].Each().Single(one => (string?)one["name"] == (string?)get["port"]);
        return $"http://{Address}:{port["containerPort"]}{get["path"]}";
    }
}
