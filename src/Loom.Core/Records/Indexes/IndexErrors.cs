using System.Globalization;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Creates the errors about indexes. Each message gives the cause, the outcome and the fix, in that order.
/// </summary>
internal static class IndexErrors
{
    private const int GroupsInMessage = 20;
    private const int RecordsInGroup = 5;

    /// <summary>The call that stores in each record what the application reads from it. It is safe to repeat, so it has no name.</summary>
    private const string Rewrite = "await map.UpdateInStepsAsync(record => record, LoomUpdate.Idempotent)";

    public static UniqueViolationException Taken(MapIndexes map, StoredIndex index, string id, string owner) =>
        Violation(
            $"The record {Show(map, id)} needs a value of the unique index '{index.Name}' that the record {Show(map, owner)} has. Nothing was applied. Choose another value, or change that record in the same transaction."
                + (
                    map.Has(index.Id)
                        ? ""
                        : $" This map object lacks that index ({index.Definition}), which protects until RemoveIndex or DropIndexAsync drops it."
                ),
            map,
            index.Name,
            [
                [id, owner],
            ]
        );

    public static UniqueViolationException HasDuplicates(MapIndexes map, IndexLayout index, List<string[]> groups)
    {
        IEnumerable<string> shown = groups
            .Take(GroupsInMessage)
            .Select(group => string.Join(" and ", group.Take(RecordsInGroup).Select(id => Show(map, id))));
        return Violation(
            string.Create(
                CultureInfo.InvariantCulture,
                $"In the unique index '{index.Name}' of the map '{map.Name}', {groups.Count:N0} values have more than one record: {string.Join("; ", shown)}{(groups.Count > GroupsInMessage ? "; and more" : "")}. Queries find them all, and no further record can take these values. Change or delete all but one record of each. RebuildAsync lists them all in its exception."
            ),
            map,
            index.Name,
            groups
        );
    }

    public static LoomException Misfit(MapIndexes map, StoredIndex stored, string id, Exception reason) =>
        new(
            LoomErrorCode.OutdatedMap,
            $"The index '{stored.Name}' ({stored.Definition}) cannot read the new value of the record {Show(map, id)}: {reason.Message.TrimEnd('.')}. Nothing was applied. "
                + (
                    map.Retires(stored)
                        ? "That is the index of an earlier release, and not the one of this process. A host with AddMap drops it about a minute after its last use, and RebuildAsync drops it at once. Store such values after that."
                        : "Keep the type of an indexed property. If no application needs the index any more, call DropIndexAsync."
                ),
            WriteOutcome.NotApplied,
            reason
        );

    public static LoomException NotBuilt(MapIndexes map, IndexLayout index, string? problem)
    {
        if (problem is not null)
        {
            return new(
                LoomErrorCode.IndexNotBuilt,
                $"The index '{index.Name}' of the map '{map.Name}' cannot be built. Nothing was applied. {problem}"
            );
        }

        return new(
            LoomErrorCode.IndexNotBuilt,
            $"The unique index '{index.Name}' ({index.Definition}) of the map '{map.Name}' is still being built, and this call has waited {map.Timeout.TotalSeconds.ToString(CultureInfo.InvariantCulture)} s for it. Nothing was applied. The build goes on by itself, so try again later. To wait for its end, call RebuildAsync on the LoomIndex that AddIndex returns."
        );
    }

    public static NotSupportedException NotJson(MapIndexes map, string index) =>
        ValueErrors.Refuse(
            $"The map '{map.Name}' cannot have the index '{index}', because an index reads the JSON of the records",
            "Store them with LoomSerializer.Json, which is the default, and without ReferenceHandler.Preserve. Put raw bytes into a property of a record."
        );

    public static NotSupportedException CannotCompute(MapIndexes map, string index, Exception reason) =>
        ValueErrors.Refuse(
            $"The index '{index}' of the map '{map.Name}' cannot be computed from what is stored: {reason.Message}",
            $"Any value can be indexed if you store it in an automatic property, which you set whenever you write the record. Older records lack that property, so queries would miss them. Once all servers set it, fill it in those with: await map.UpdateInStepsAsync(record => ..., name: \"fill-{index}\").",
            reason
        );

    public static NotSupportedException DiffersInOlderVersion(MapIndexes map, IndexLayout index) =>
        ValueErrors.Refuse(
            $"The index '{index.Name}' of the map '{map.Name}' reads the stored JSON, and finds another value in the version of KeepWritingVersion",
            $"If you have renamed the indexed property, keep its stored name with [JsonPropertyName]. Otherwise add the index only after you have removed KeepWritingVersion, and have upgraded the older records with: {Rewrite}."
        );

    public static LoomException ReadsOtherValue(MapIndexes map, IndexLayout index, string record) =>
        new(
            LoomErrorCode.IndexNotBuilt,
            $"The record {KeyText.Show(record)} does not store the value that this application reads for the index '{index.Name}' of the map '{map.Name}', so queries cannot use that index. That happens if an upgrade function, a constructor or a property supplies the value. Store it in all records with: {Rewrite}. Then call the index's RebuildAsync. A host with AddMap needs no such call."
        );

    public static LoomException UnknownValue(MapIndexes map, IndexLayout index, ReadOnlyMemory<byte> entry) =>
        new(
            LoomErrorCode.IndexNotBuilt,
            $"The index '{index.Name}' ({index.Definition}) has no value for the record {Show(map, KeyText.Of(index.Definition.Split(entry).Id))}, so queries cannot use it. If that record lacks the indexed property, give the property a constant default with [DefaultValue]. If a newer release has changed the property's type, only that release can use an index on it. If the record is no JSON, has a wrong type there, or has too many indexed values, put it again or delete it."
        );

    public static LoomException CannotIndex(string record, Exception reason) =>
        new(
            LoomErrorCode.IndexNotBuilt,
            $"The record {KeyText.Show(record)} cannot be indexed. {reason.Message}",
            WriteOutcome.NotApplied,
            reason
        );

    public static LoomException Dropped(MapIndexes map, IndexLayout index) =>
        new(
            LoomErrorCode.IndexNotBuilt,
            $"The index '{index.Name}' of the map '{map.Name}' was dropped during its build. If you still need it, call RebuildAsync again."
        );

    /// <summary>Throws RequestTooLarge if the indexed values of a record have more bytes than the store accepts.</summary>
    public static void ThrowIfTooLarge(string record, long bytes)
    {
        if (bytes > IndexValues.MaxBytes)
        {
            throw new LoomException(
                LoomErrorCode.RequestTooLarge,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The record {KeyText.Show(record)} has {bytes:N0} bytes of values in its indexes, and at most {IndexValues.MaxBytes:N0} are accepted. Nothing was applied. Index a shorter value, such as a hash, or keep the items of a long list in a map of their own."
                )
            );
        }
    }

    private static UniqueViolationException Violation(
        string message,
        MapIndexes map,
        string index,
        List<string[]> groups
    ) => new(message, map.Name, index, groups.ConvertAll(group => Array.ConvertAll(group, map.KeyOf)));

    private static string Show(MapIndexes map, string id) => KeyText.Show($"{map.Name}/r/{id}");
}
