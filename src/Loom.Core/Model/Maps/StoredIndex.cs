using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>An index as a read of the store's catalog describes it.</summary>
/// <param name="Id">Its <see cref="IndexDefinition.Id"/>.</param>
/// <param name="Definition">Its definition.</param>
internal sealed record StoredIndex(string Id, IndexDefinition Definition)
{
    /// <summary>The max number of indexes that the store keeps for one map, of all applications together.</summary>
    public const int MaxOfMap = 64;

    [JsonIgnore]
    public string Name => Definition.Name;

    /// <summary>The first revision at which every record has its entries, or 0 during the build.</summary>
    public long BuiltAt { get; init; }

    [JsonIgnore]
    public bool IsBuilt => BuiltAt > 0;

    /// <summary>
    /// When the index was last queried or named by a put, in milliseconds since 1970, or 0 if that is not known yet. It may
    /// be about 25 seconds too early.
    /// </summary>
    public long UsedAt { get; init; }

    /// <summary>
    /// The version of the map with which an application has last read all records, and has found the values that they
    /// store. It is 0 if none has.
    /// </summary>
    public int VerifiedVersion { get; init; }

    /// <summary>Why the build cannot go on, or why an application reads other values than are stored. Otherwise null.</summary>
    public string? Problem { get; init; }

    /// <summary>In a unique index, how many records repeat the value of another.</summary>
    public long Duplicates { get; init; }

    /// <summary>The number of records with <see cref="MapKeys.UnknownValue"/>. No query uses the index while there is one.</summary>
    public long UnknownRecords { get; init; }

    /// <summary>Returns the read for the indexes of all maps whose records lie in a range.</summary>
    public static RangeQuery Query(KeyRange keys) => new(keys) { Source = RangeSource.Catalog };

    /// <summary>Parses one pair of such a read.</summary>
    public static StoredIndex Read(KeyValue pair) =>
        JsonSerializer.Deserialize(pair.Value.Span, IndexDefinitionJson.Default.StoredIndex)!;

    /// <summary>Parses the result of such a read for one map, in the order of the ids.</summary>
    public static StoredIndex[] ReadAll(RangeResult read) =>
        [.. read.KeyValues.Select(Read).OrderBy(index => index.Id, StringComparer.Ordinal)];

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, IndexDefinitionJson.Default.StoredIndex);

    /// <summary>Returns whether no use of the index has been noted for this long.</summary>
    public bool IsUnusedFor(TimeSpan time, DateTimeOffset now) =>
        UsedAt > 0 && now.ToUnixTimeMilliseconds() - UsedAt >= time.TotalMilliseconds;
}
