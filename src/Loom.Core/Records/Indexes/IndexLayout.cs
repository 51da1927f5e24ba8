using Loom.Core.Model;
using Loom.Core.Values;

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
    private readonly Dictionary<Term, TermCheck> nameChecks = UniqueEnumsOf(definition)
        .ToDictionary<Term, Term, TermCheck>(
            part => part,
            part => (json, _) => RequireName(part, json),
            ReferenceEqualityComparer.Instance
        );

    public IndexDefinition Definition => definition;

    public string Name => definition.Name;

    /// <summary>Whether a query computes an indexed value with code of the application, such as a hand-written getter.</summary>
    public bool RunsCode => checks.Count > 0;

    /// <inheritdoc cref="IndexDefinition.Id"/>
    public string Id { get; } = definition.Id;

    /// <summary>
    /// Whether a writer must evaluate the index on each record. That is so if the application's code takes part, or if the
    /// store would accept a record that then puts the index out of use.
    /// </summary>
    public bool NeedsWriterCheck { get; } =
        checks.Count > 0
        || UniqueEnumsOf(definition).Any()
        || definition.Selector.Has(term => term.Kind == TermKind.RequiredMember);

    /// <summary>Computes a record's values in this index from its id and its JSON (<see cref="SelectorRun"/>).</summary>
    public IndexValues Evaluate(string id, ReadOnlyMemory<byte> json)
    {
        IndexValues values = new(SelectorRun.On(KeyText.Bytes(id), json, checks).ValuesOf(definition.Selector));
        return values.IsUnknown
            ? throw new FormatException($"The JSON lacks a property of {definition.Selector}.")
            : values;
    }

    /// <summary>
    /// Throws if a new record has an enum value without a name in a unique index. That is stored as a number, so once it gets a name,
    /// the store would accept the same value a second time.
    /// </summary>
    public void RequireNamedEnums(string id, ReadOnlyMemory<byte> json)
    {
        if (nameChecks.Count > 0)
        {
            _ = SelectorRun.On(KeyText.Bytes(id), json, nameChecks).ValuesOf(definition.Selector);
        }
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

    private static IEnumerable<Term> UniqueEnumsOf(IndexDefinition definition) =>
        definition.Selector.Parts.Where(part => definition.IsUnique && part.Kind == TermKind.EnumName);

    private static void RequireName(Term part, Scalar json)
    {
        if (json.Bytes is not [(byte)'"', ..])
        {
            throw ValueErrors.Refuse(
                $"{part.Operands[0].SourceName ?? "An enum"} has a value without a name, which a unique index would accept a second time once it gets one",
                "Store a named value, or give this one a name in its enum."
            );
        }
    }
}
