using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Core.Options;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Loom.Server.Configuration;

/// <summary>
/// Reads the file of <c>--config-file</c>, which is YAML as in etcd, or JSON. Its keys are the names of flags, except
/// that etcd puts the TLS settings into two sections of their own.
/// </summary>
internal static class SettingFile
{
    private const string ClientSection = "client-transport-security";
    private const string PeerSection = "peer-transport-security";

    /// <summary>
    /// Returns each setting in the file of <c>--config-file</c> as the name of its flag and its value as text.
    /// </summary>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static IEnumerable<(string Name, string Text)> Read(string path, Func<string, string> readFile)
    {
        if (Parse(path, readFile) is not YamlMappingNode root)
        {
            throw new ConfigurationException(
                $"{path} does not hold settings",
                "write one setting a line, as name: east1, or one JSON object keyed by flag names"
            );
        }

        return root.SelectMany(pair =>
            $"{pair.Key}" is ClientSection or PeerSection && pair.Value is YamlMappingNode section
                ? section.Select(inner => (FlagOf($"{pair.Key}", $"{inner.Key}"), Text(path, inner)))
                : [($"{pair.Key}", Text(path, pair))]
        );
    }

    private static YamlNode? Parse(string path, Func<string, string> readFile)
    {
        try
        {
            string text = readFile(path);
            if (text.AsSpan().TrimStart() is ['{', ..])
            {
                // Without its comments, JSON is YAML.
                JsonDocumentOptions lenient = new()
                {
                    CommentHandling = JsonCommentHandling.Skip,
                    AllowTrailingCommas = true,
                };
                text = JsonNode.Parse(text, documentOptions: lenient)!.ToJsonString();
            }

            YamlStream file = [];
            file.Load(new StringReader(text));
            return file.Documents.FirstOrDefault()?.RootNode;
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

    private static string FlagOf(string section, string name) =>
        (section, name) switch
        {
            (PeerSection, "allowed-cn") => "peer-cert-allowed-cn",
            (PeerSection, "allowed-hostname") => "peer-cert-allowed-hostname",
            (PeerSection, _) => "peer-" + name,
            (_, "allowed-hostname") => "client-cert-allowed-hostname",
            _ => name,
        };

    /// <summary>
    /// Returns a value of the file as the text that its flag would take. A list is joined with commas.
    /// </summary>
    private static string Text(string path, KeyValuePair<YamlNode, YamlNode> setting) =>
        setting.Value switch
        {
            YamlScalarNode { Style: ScalarStyle.Plain, Value: "~" or "null" or "Null" or "NULL" } => "",
            YamlScalarNode scalar => scalar.Value ?? "",
            YamlSequenceNode list when list.All(item => item is YamlScalarNode) => string.Join(',', list.Children),
            _ => throw new ConfigurationException(
                $"'{setting.Key}' in {path} is neither a string, a number, true, false nor a list of strings",
                "write it as the flag's text"
            ),
        };
}
