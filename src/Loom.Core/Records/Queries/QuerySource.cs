using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>What a query needs of its map, without the types of its keys and values.</summary>
internal interface IQueriedMap
{
    MapIndexes Indexes { get; }

    /// <summary>The term that reads each part of a key.</summary>
    Term[] KeyParts { get; }

    /// <summary>
    /// Returns the JSON of a record as the application sees it: after upgrades, initializers and changes of type.
    /// </summary>
    /// <returns>The JSON, or null to leave the record out, which only a tool without the application's classes does.</returns>
    /// <exception cref="LoomException">UnreadableRecord, or OutdatedMap if the record has a higher version.</exception>
    ReadOnlyMemory<byte>? AsRead(KeyValue record);
}

/// <summary>Where and when a query reads.</summary>
/// <param name="Writer">Where a delete of its records goes.</param>
/// <param name="Map">The map.</param>
internal sealed record QuerySource(Writer Writer, IQueriedMap Map)
{
    public Reader Reader { get; init; } = new(Writer.Store);

    public ReadConsistency Consistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>The revision to read. The default reads the newest one that <see cref="Consistency"/> allows.</summary>
    public Revision At { get; init; }
}

/// <summary>A query after its translation. It has no types and no lambdas, so a tool can make one too.</summary>
/// <param name="Filter">What a row must meet, or null.</param>
/// <param name="Order">The order of the rows.</param>
internal sealed record StoreQuery(Term? Filter, RowOrder Order)
{
    public long Skip { get; init; }

    /// <summary>The max number of rows, or null for all.</summary>
    public long? Take { get; init; }

    /// <summary>The place behind which the rows start, or null.</summary>
    public RowPlace? After { get; init; }

    /// <summary>Whether any matching rows will do, because the caller asks only whether there are some.</summary>
    public bool IsUnordered { get; init; }

    /// <inheritdoc cref="ScanRequest.Columns"/>
    public Term[]? Columns { get; init; }

    /// <summary>Whether the plan may have no more ranges than one step takes.</summary>
    public bool TakesFewRanges { get; init; }

    /// <summary>How the records are grouped. Such a query has no rows itself, but is the <see cref="Groups"/> of another.</summary>
    public Grouping? Grouping { get; init; }

    /// <summary>The query whose groups are the rows of this one, or null if its rows are records.</summary>
    public StoreQuery? Groups { get; init; }

    /// <summary>The tests that need the application's code (<see cref="StoredPlaces.Checks"/>), or null.</summary>
    public IReadOnlyDictionary<Term, TermCheck>? Checks { get; init; }

    /// <inheritdoc cref="ScanRequest.KnownTypes"/>
    public KnownTypes? KnownTypes { get; init; }

    public bool IsSliced => Skip > 0 || Take is not null;

    /// <summary>All terms that are computed on a row.</summary>
    public IEnumerable<Term> Terms =>
        [
            .. Logic.PartsOf(Filter),
            .. Order.Keys.Select(key => key.Term),
            .. Grouping?.Keys ?? [],
            .. Grouping?.Aggregates ?? [],
        ];

    /// <summary>Returns the query for at most this many of its first rows.</summary>
    public StoreQuery Limited(long rows) => this with { Take = Math.Min(Take ?? rows, rows) };
}
