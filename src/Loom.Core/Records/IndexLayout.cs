using System.Text.Json;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>One index as this process has declared it.</summary>
/// <param name="definition">What the store keeps about the index. It alone decides the values of a record.</param>
/// <param name="checks">Refuse a record that the application's converters or getters read differently.</param>
/// <param name="valuesOfStored">Implements <see cref="ValuesOf"/>, which needs the type of the map's values.</param>
internal sealed class IndexLayout(
    IndexDefinition definition,
    IReadOnlyDictionary<IndexTerm, TermCheck> checks,
    Func<IndexLayout, KeyValue, IndexValues> valuesOfStored
)
{
    public IndexDefinition Definition => definition;

    public string Name => definition.Name;

    /// <inheritdoc cref="IndexDefinition.Id"/>
    public string Id { get; } = definition.Id;

    /// <summary>Computes a record's values in this index from its id and its JSON (<see cref="SelectorRun"/>).</summary>
    public IndexValues Evaluate(string id, JsonElement json)
    {
        ReadOnlyMemory<byte>[] values = new SelectorRun(id, json, checks).ValuesOf(definition.Selector);
        return values is [var only] && only.Equals(MapKeys.UnknownValue)
            ? throw new FormatException($"The JSON lacks a member of {definition.Selector}.")
            : new(Id, values);
    }

    /// <summary>Returns the values that a stored record has in this index.</summary>
    /// <exception cref="LoomException">UnreadableRecord. OutdatedMap, if the record has a higher version than the map.
    /// IndexNotBuilt, if the application reads other values than are stored.</exception>
    public IndexValues ValuesOf(KeyValue record) => valuesOfStored(this, record);

    /// <summary>
    /// Returns the values that a stored record has in this index. It returns null if this process cannot read the
    /// record, reads other values than are stored, or the values are too large.
    /// </summary>
    /// <param name="record">The stored record.</param>
    /// <param name="fault">What is wrong with the record, or null. A higher version is no fault.</param>
    public IndexValues? TryValuesOf(KeyValue record, out LoomException? fault)
    {
        fault = null;
        try
        {
            return ValuesOf(record);
        }
        catch (LoomException error)
            when (error.Code
                    is LoomErrorCode.UnreadableRecord
                        or LoomErrorCode.RequestTooLarge
                        or LoomErrorCode.OutdatedMap
                        or LoomErrorCode.IndexNotBuilt
            )
        {
            fault = error.Code == LoomErrorCode.OutdatedMap ? null : error;
            return null;
        }
    }
}
