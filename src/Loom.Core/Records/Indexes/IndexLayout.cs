using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>One index as this process has declared it.</summary>
/// <param name="definition">What the store keeps about the index. It alone decides the values of a record.</param>
/// <param name="checks">Refuse a record that the application's converters or getters read differently.</param>
/// <param name="valuesOfStored">Implements <see cref="ValuesOf"/>, which needs the type of the map's values.</param>
internal sealed class IndexLayout(
    IndexDefinition definition,
    IReadOnlyDictionary<Term, TermCheck> checks,
    Func<IndexLayout, KeyValue, IndexValues> valuesOfStored
)
{
    public IndexDefinition Definition => definition;

    public string Name => definition.Name;

    /// <inheritdoc cref="IndexDefinition.Id"/>
    public string Id { get; } = definition.Id;

    /// <summary>
    /// Whether a writer must evaluate the index on each record. That is so if the application's code takes part, if a list makes
    /// the values large, or if the store would accept a record that then puts the index out of use.
    /// </summary>
    public bool NeedsWriterCheck { get; } =
        checks.Count > 0
        || definition.Selector.Each is not null
        || definition.Selector.Has(term => term.Kind == TermKind.RequiredMember);

    /// <summary>Computes a record's values in this index from its id and its JSON (<see cref="SelectorRun"/>).</summary>
    public IndexValues Evaluate(string id, ReadOnlyMemory<byte> json)
    {
        IndexValues values = new(SelectorRun.On(KeyText.Bytes(id), json, checks).ValuesOf(definition.Selector));
        return values.IsUnknown
            ? throw new FormatException($"The JSON lacks a property of {definition.Selector}.")
            : values;
    }

    /// <summary>Returns the values that a stored record has in this index.</summary>
    /// <exception cref="LoomException">UnreadableRecord. OutdatedMap, if the record has a higher version than the map.
    /// IndexNotBuilt, if the application reads other values than are stored.</exception>
    public IndexValues ValuesOf(KeyValue record) => valuesOfStored(this, record);

    /// <summary>Why this process must not query the index (<see cref="IndexVerifier"/>), or null. Any thread may set it.</summary>
    public string? Mismatch { get; set; }

    /// <summary>Whether this process knows that no upgrade changes an indexed value (<see cref="IndexTrust"/>).</summary>
    public bool IsVerified { get; set; }

    /// <summary>Finds this index among those that the store has.</summary>
    public StoredIndex? In(StoredIndex[] stored) => Array.Find(stored, one => one.Id == Id);

    /// <summary>Returns whether the selector reads a member with this stored name, at any depth.</summary>
    public bool Reads(string member) => definition.Selector.Has(term => term.Name == member);

    /// <summary>Returns an index for a caller that has no classes, and so reads each record as it is stored.</summary>
    public static IndexLayout Of(IndexDefinition definition) =>
        new(definition, new Dictionary<Term, TermCheck>(), static (_, _) => new([]));

    /// <summary>Tests an older record that a query has found by this index. It may have been written since the index was verified.</summary>
    /// <exception cref="LoomException">IndexNotBuilt, if its upgrade changes an indexed value. No query uses the index then.</exception>
    public void RequireSameValues(KeyValue record)
    {
        try
        {
            _ = ValuesOf(record);
        }
        catch (LoomException error) when (error.Code == LoomErrorCode.IndexNotBuilt)
        {
            Mismatch = error.Text;
            throw;
        }
    }
}
