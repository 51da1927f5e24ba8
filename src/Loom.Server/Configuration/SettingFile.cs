using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Store.Options;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Loom.Server.Configuration;

/// <summary>
/// The file of <c>--config-file</c>: etcd's YAML, or JSON. Keys are the names of flags; etcd has those of TLS in two
/// sections of their own.
/// </summary>
internal static class SettingFile
{
    private const string ClientSection = "client-transport-security";
    private const string PeerSection = "peer-transport-security";

    // A section, a list in it, and its items.
    private const int MostDepth = 3;

    /// <summary>Settings by the name of their flag.</summary>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static IEnumerable<(string Name, string Text)> Read(string path, Func<string, string> readFile)
    {
        JsonElement root = Parse(path, readFile);
        if (root.ValueKind != JsonValueKind.Object)
        {
            throw new ConfigurationException(
                $"{path} does not hold settings",
                "write one setting a line, as name: east1, or one JSON object keyed by flag names"
            );
        }

        return root.EnumerateObject()
            .SelectMany(property =>
                property.Name is ClientSection or PeerSection && property.Value.ValueKind == JsonValueKind.Object
                    ? property
                        .Value.EnumerateObject()
                        .Select(inner => (FlagOf(property.Name, inner.Name), Text(path, inner)))
                    : [(property.Name, Text(path, property))]
            );
    }

    private static JsonElement Parse(string path, Func<string, string> readFile)
    {
        try
        {
            string text = readFile(path);
            using JsonDocument document = JsonDocument.Parse(
                text.AsSpan().TrimStart() is ['{', ..] ? text : ToJson(text),
                new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true }
            );
            return document.RootElement.Clone();
        }
        catch (JsonException exception)
        {
            throw new ConfigurationException(
                $"{path} is not JSON: line {exception.LineNumber + 1}: {exception.Message}",
                "write it as one JSON object keyed by flag names, e.g. {\"name\": \"east1\"}"
            );
        }
        catch (YamlException exception)
        {
            throw new ConfigurationException(
                $"{path} is not YAML: line {exception.Start.Line}: {exception.Message}",
                "write one setting a line, e.g. name: east1"
            );
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"the configuration file {path} cannot be read: {exception.Message}",
                "correct --config-file, or let this user read it"
            );
        }
    }

    /// <summary>All values as text, which is what flags take.</summary>
    private static string ToJson(string yaml)
    {
        YamlStream file = [];
        file.Load(new StringReader(yaml));
        return file.Documents.Count == 0 ? "null" : ToJson(file.Documents[0].RootNode, 0)?.ToJsonString() ?? "null";
    }

    private static JsonNode? ToJson(YamlNode node, int depth) =>
        node switch
        {
            // Nothing that is set lies deeper, and a node of YAML may hold itself.
            _ when depth > MostDepth => throw new YamlException(node.Start, node.End, "The value lies too deep."),
            YamlScalarNode { Style: ScalarStyle.Plain, Value: null or "" or "~" or "null" or "Null" or "NULL" } => null,
            YamlScalarNode scalar => JsonValue.Create(scalar.Value),
            YamlSequenceNode list => new JsonArray([.. list.Select(item => ToJson(item, depth + 1))]),
            YamlMappingNode mapping => new JsonObject(
                mapping.Select(pair => KeyValuePair.Create(pair.Key.ToString(), ToJson(pair.Value, depth + 1)))
            ),
            _ => null,
        };

    private static string FlagOf(string section, string name) =>
        (section, name) switch
        {
            (PeerSection, "allowed-cn") => "peer-cert-allowed-cn",
            (PeerSection, "allowed-hostname") => "peer-cert-allowed-hostname",
            (PeerSection, _) => "peer-" + name,
            (_, "allowed-hostname") => "client-cert-allowed-hostname",
            _ => name,
        };

    private static string Text(string path, JsonProperty property) =>
        property.Value.ValueKind switch
        {
            JsonValueKind.String => property.Value.GetString()!,
            JsonValueKind.Number => property.Value.GetRawText(),
            JsonValueKind.True => "true",
            JsonValueKind.False => "false",
            JsonValueKind.Null => "",
            JsonValueKind.Array when property.Value.EnumerateArray().All(e => e.ValueKind == JsonValueKind.String) =>
                string.Join(',', property.Value.EnumerateArray().Select(e => e.GetString())),
            _ => throw new ConfigurationException(
                $"'{property.Name}' in {path} is neither a string, a number, true, false nor a list of strings",
                "write it as the flag's text"
            ),
        };
}
