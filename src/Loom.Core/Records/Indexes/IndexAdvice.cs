using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Says why an index could never serve, and what to do. A host's start and a test of a release share these texts.</summary>
internal static class IndexAdvice
{
    /// <summary>The advice for records that do not store an indexed value. The release that it asks for is never refused.</summary>
    public const string UpdateFirst =
        "First deploy a release without this AddIndex and without KeepWritingVersion, which stores the value in each record: await map.UpdateInStepsAsync(old => old, LoomUpdate.Idempotent). Add the index in the release after that.";

    private const string DropUnused =
        "Find those that no application needs with `loom map indexes`, drop them with `loom map drop-index` or DropIndexAsync, and start again.";

    public static string NotStored(MapIndexes map, IndexLayout index, KeyValue record) =>
        $"{Subject(map, index)} would miss the record {KeyText.Show(KeyText.Of(record.Key))}, which does not store the value that this application reads. An upgrade function, an initializer or a constructor supplies that value. {UpdateFirst}";

    public static string CannotHold(MapIndexes map, IndexLayout index, LoomException reason) =>
        $"{Subject(map, index)} cannot hold a stored record. {reason.Text} Change the index, or correct such records before you add it.";

    public static string OnTable(MapIndexes map, IndexLayout index) =>
        $"{Subject(map, index)} cannot be defined, because that map is a table of EF Core. Remove the AddIndex. To add an index to the table, call HasIndex in its model.";

    public static string NoRight(MapIndexes map, IndexLayout index) =>
        $"{Subject(map, index)} is new, and this user may not define it. First deploy the same AddIndex in a service that may write all keys under '{map.Name}/', or give this user that right.";

    public static string NotAccepted(MapIndexes map, IndexLayout index, LoomException reason) =>
        $"{Subject(map, index)} has a definition that the store does not accept: {reason.Text.TrimEnd('.')}. Use a simpler selector.";

    public static string NoRoom(MapIndexes map) =>
        $"The store has no room for the new indexes of the map '{map.Name}'. {DropUnused}";

    /// <summary>Returns the refusal if the stored indexes and those of a map object are too many together, or else null.</summary>
    public static string? TooMany(MapIndexes map, IEnumerable<string> storedIds) =>
        storedIds.Union(map.All.Select(own => own.Id)).Count() is > StoredIndex.MaxOfMap and var count
            ? $"The map '{map.Name}' would have {count} indexes in the store, which keeps at most {StoredIndex.MaxOfMap}. {DropUnused}"
            : null;

    public static string Subject(MapIndexes map, IndexLayout index) =>
        $"The index '{index.Name}' of the map '{map.Name}'";
}
