using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;

namespace Loom.Core.Records;

/// <summary>Puts the defaults of a map's stored shape into the records that lack a member (<see cref="KeptDefault"/>). It is immutable.</summary>
/// <param name="all">Each default, with the version of the records that it is for.</param>
internal sealed class KeptDefaults(IEnumerable<(int Version, KeptDefault Default)> all)
{
    private readonly Dictionary<(int Version, JsonPropertyInfo Member), KeptDefault> defaults = all.DistinctBy(one =>
            (one.Version, one.Default.Member)
        )
        .ToDictionary(one => (one.Version, one.Default.Member), one => one.Default);

    public static KeptDefaults None { get; } = new([]);

    public bool IsEmpty => defaults.Count == 0;

    /// <summary>The number of members whose stored default is not that of their class.</summary>
    public int DifferingCount => defaults.Values.Count(one => one.Differs);

    /// <summary>Returns whether a member with this stored name has another default than a term would give it.</summary>
    public bool Differs(string name) => defaults.Values.Any(one => one.Differs && one.Member.Name == name);

    /// <summary>Returns the JSON to deserialize for a stored record.</summary>
    /// <param name="version">The version of the record.</param>
    /// <param name="root">The members of the class that reads that version, or null if it has none.</param>
    /// <param name="json">The record, without its version.</param>
    public ReadOnlyMemory<byte> Fill(int version, JsonMemberNames? root, ReadOnlyMemory<byte> json)
    {
        if (root is null || HasAllMarkers(json.Span) || !LacksAny(version, root, json))
        {
            return json;
        }

        JsonNode record = root.Parse(json.Span)!;
        Fill(version, root, record);
        return root.Write(record);
    }

    private bool HasAllMarkers(ReadOnlySpan<byte> json)
    {
        foreach (KeptDefault kept in defaults.Values)
        {
            if (kept.Marker is null || json.IndexOf(kept.Marker) < 0)
            {
                return false;
            }
        }

        return true;
    }

    private bool LacksAny(int version, JsonMemberNames root, ReadOnlyMemory<byte> json)
    {
        try
        {
            using JsonDocument record = JsonDocument.Parse(json, root.Parsing);
            return root.FirstMissing(record.RootElement, (_, member) => defaults.ContainsKey((version, member)))
                is not null;
        }
        catch (JsonException)
        {
            // The read reports that.
            return false;
        }
    }

    private void Fill(int version, JsonMemberNames root, JsonNode? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        foreach ((JsonMemberNames type, JsonObject members) in root.ObjectsIn(value))
        {
            foreach (
                JsonPropertyInfo member in type
                    .Type.Properties.Except(members.Select(one => type.Find(one.Key)?.Source!))
                    .ToArray()
            )
            {
                if (defaults.TryGetValue((version, member), out KeptDefault? kept))
                {
                    members[member.Name] = JsonNode.Parse(kept.Json.GetRawText());

                    // A default may be an object, and older than some of its own members.
                    if (type.Find(member.Name)?.Inner is { } inner)
                    {
                        Fill(version, inner, members[member.Name]);
                    }
                }
            }
        }
    }
}
