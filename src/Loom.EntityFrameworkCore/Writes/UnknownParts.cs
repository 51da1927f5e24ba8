using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>Keeps the properties of a JSON column that only other models have, when EF Core replaces the whole document.</summary>
/// <param name="column">The column in the writer's model.</param>
/// <param name="unknown">The paths of those properties, such as <c>Lines[].Discount</c>.</param>
internal sealed class UnknownParts(TableColumn column, string[] unknown)
{
    private static readonly JsonSerializerOptions Options = new() { Encoder = StoredJson.WriterOptions.Encoder };

    public TableColumn Column => column;

    /// <summary>Returns what a table's model lacks in each of its documents.</summary>
    /// <param name="table">The table.</param>
    /// <param name="stored">The paths of its shape.</param>
    public static UnknownParts[] AllOf(Table table, IEnumerable<string> stored) =>
        [
            .. from column in table.Columns
            where column.IsJson
            let known = PathsOf(column.Name, column.Source.JsonElement).ToHashSet()
            let unknown = stored
                .Except(table.RemovedColumns)
                .Select(path => FirstUnknown(path, known))
                .OfType<string>()
                .Distinct()
                .ToArray()
            where unknown.Length > 0
            select new UnknownParts(column, unknown),
        ];

    /// <summary>Returns the new document with the unknown properties of the old one.</summary>
    /// <exception cref="LoomDbException">It is not certain to which element of a list such a property belongs.</exception>
    public string Keep(string old, string next)
    {
        JsonNode? document = JsonNode.Parse(next);
        Keep(JsonNode.Parse(old), document, column.Name);
        return document?.ToJsonString(Options) ?? next;
    }

    private static IEnumerable<string> PathsOf(string path, IRelationalJsonElement? element) =>
        element switch
        {
            IRelationalJsonObject owner => owner
                .Properties.SelectMany(one => PathsOf($"{path}.{one.PropertyName}", one))
                .Append(path),
            IRelationalJsonArray list => PathsOf($"{path}[]", list.ElementType).Append(path),
            _ => [path],
        };

    /// <summary>Returns the shortest start of a path that is an unknown property of a known object, or null.</summary>
    private static string? FirstUnknown(string path, HashSet<string> known)
    {
        for (int dot = path.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = path.IndexOf('.', dot + 1))
        {
            int length = path.AsSpan(dot + 1).IndexOfAny('.', '[');
            string property = length < 0 ? path : path[..(dot + 1 + length)];
            if (known.Contains(path[..dot]) && !known.Contains(property))
            {
                return property;
            }
        }

        return null;
    }

    private void Keep(JsonNode? old, JsonNode? next, string path)
    {
        if (old is JsonArray before && next is JsonArray after)
        {
            KeepInElements(before, after, $"{path}[]");
        }
        else if (old is JsonObject members && next is JsonObject written)
        {
            foreach ((string name, JsonNode? value) in members)
            {
                if (unknown.Contains($"{path}.{name}"))
                {
                    written.TryAdd(name, value?.DeepClone());
                }
                else
                {
                    Keep(value, written[name], $"{path}.{name}");
                }
            }
        }
    }

    /// <summary>An element is the same as before if all that the writer knows of it is.</summary>
    private void KeepInElements(JsonArray old, JsonArray next, string path)
    {
        // EF Core has changed one property of the stored list, which so has kept all others.
        if (!UnknownIn(old, path[..^2]).Any() || UnknownIn(next, path[..^2]).Any())
        {
            return;
        }

        Dictionary<string, Queue<JsonNode?>> unmatched = old.GroupBy(element => KnownText(element, path))
            .ToDictionary(same => same.Key, same => new Queue<JsonNode?>(same));
        bool hasOthers = false;
        foreach (JsonNode? element in next)
        {
            if (unmatched.GetValueOrDefault(KnownText(element, path)) is { Count: > 0 } same)
            {
                Keep(same.Dequeue(), element, path);
            }
            else
            {
                hasOthers = true;
            }
        }

        IEnumerable<string> lost =
            from element in unmatched.Values.SelectMany(same => same)
            from part in UnknownIn(element, path)
            where part.Value?.ToJsonString() is not (null or "0" or "false" or "[]")
            select part.Path;
        if (hasOthers && lost.FirstOrDefault() is { } first)
        {
            throw RuleErrors.WouldLose(column, first);
        }
    }

    private IEnumerable<(string Path, JsonNode? Value)> UnknownIn(JsonNode? node, string path) =>
        node switch
        {
            JsonArray elements => elements.SelectMany(element => UnknownIn(element, $"{path}[]")),
            JsonObject members => members.SelectMany(member =>
                $"{path}.{member.Key}" is var inner && unknown.Contains(inner)
                    ? [(inner, member.Value)]
                    : UnknownIn(member.Value, inner)
            ),
            _ => [],
        };

    /// <summary>Returns a text that is the same for two values which differ only in order and in unknown properties.</summary>
    private string KnownText(JsonNode? node, string path) =>
        node switch
        {
            JsonArray elements => $"[{string.Join(',', elements.Select(element => KnownText(element, $"{path}[]")))}]",
            JsonObject members => $"{{{string.Join(',', KnownMembers(members, path))}}}",
            _ => node?.ToJsonString() ?? "null",
        };

    private IEnumerable<string> KnownMembers(JsonObject members, string path) =>
        members
            .Where(member => member.Value is not null && !unknown.Contains($"{path}.{member.Key}"))
            .Select(member => $"{member.Key}:{KnownText(member.Value, $"{path}.{member.Key}")}")
            .Order(StringComparer.Ordinal);
}
