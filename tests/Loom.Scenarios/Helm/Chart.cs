using System.Text.Json.Nodes;
using Loom.TestSupport;
using YamlDotNet.RepresentationModel;

namespace Loom.Scenarios.Helm;

/// <summary>The chart of packaging/helm, and the real helm. Only for <see cref="Tier.Full"/>.</summary>
internal static class Chart
{
    public static readonly string Folder = Path.Combine(TestRun.Repository, "packaging", "helm", "loom");

    public static readonly string Example = Path.Combine(TestRun.Repository, "packaging", "helm", "observers.yaml");

    /// <summary>The required values, and these.</summary>
    public static string[] Set(params IEnumerable<string> values) =>
        [
            .. values
                .Prepend("image.repository=registry.example/loom")
                .Prepend("zones={a,b,c}")
                .Prepend("allowAnonymous=true")
                .Select(value => "--set=" + value),
        ];

    public static string Helm(string[] arguments, bool mayFail = false) =>
        Interop.Run(Programs.Require("helm"), arguments, mayFail: mayFail);

    /// <summary>The objects of the release "loom" in the namespace "default". Each number and switch is a text.</summary>
    public static JsonNode[] Render(params IEnumerable<string> values)
    {
        YamlStream objects = [];
        objects.Load(new StringReader(Helm(["template", "loom", Folder, "--namespace=default", .. Set(values)])));
        return [.. objects.Documents.Select(document => ToJson(document.RootNode)).OfType<JsonObject>()];
    }

    public static IEnumerable<JsonNode> OfKind(this IEnumerable<JsonNode> objects, string kind) =>
        objects.Where(one => (string?)one["kind"] == kind);

    /// <summary>The items of a list that may be missing.</summary>
    public static IEnumerable<JsonNode> Each(this JsonNode? list) => (list as JsonArray ?? []).OfType<JsonNode>();

    private static JsonNode? ToJson(YamlNode node) =>
        node switch
        {
            YamlSequenceNode list => new JsonArray([.. list.Select(ToJson)]),
            YamlMappingNode map => new JsonObject(
                map.Select(pair => KeyValuePair.Create(pair.Key.ToString(), ToJson(pair.Value)))
            ),
            _ => JsonValue.Create(node.ToString()),
        };
}
