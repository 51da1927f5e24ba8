using System.Collections.Immutable;
using System.Linq.Expressions;

namespace Loom.Core.Records;

/// <summary>A map whose records a query can turn into objects.</summary>
internal interface ITypedMap : IQueriedMap
{
    RecordParameters Parameters { get; }

    /// <summary>Reads the key of a record from its id.</summary>
    object KeyOf(ReadOnlyMemory<byte> id);

    /// <summary>Reads a stored record. In a transaction the result is the one object of its key.</summary>
    object ValueOf(KeyValue record, Reader reader);
}

/// <summary>
/// The calls that were made on a query so far, folded into one filter, one order and one result. It never changes.
/// </summary>
/// <remarks>
/// Each lambda is applied to <see cref="Element"/>, so all expressions are over the record itself, or over a group. They are
/// translated only when the query runs. So a captured variable counts with its value at that time, as in LINQ.
/// </remarks>
/// <param name="Source">Where the query reads.</param>
/// <param name="Element">What each result is.</param>
internal sealed record QueryModel(QuerySource Source, Expression Element)
{
    public ITypedMap Map => (ITypedMap)Source.Map;

    public ImmutableArray<Expression> Filters { get; private init; } = [];

    /// <summary>The sort keys, the most important first. As in LINQ, an earlier OrderBy breaks the ties of a later one.</summary>
    public ImmutableArray<(Expression Key, bool IsDescending)> Order { get; private init; } = [];

    /// <summary>Whether rows that tie are in the reverse of their first order.</summary>
    public bool IsReversed { get; private init; }

    public long Skip { get; private init; }

    public long? Take { get; private init; }

    /// <summary>The grouping whose groups are the rows, or null if the rows are records.</summary>
    public GroupModel? Groups { get; private init; }

    public bool IsSliced => Skip > 0 || Take is not null;

    /// <summary>How many sort keys the last OrderBy has, which is where a ThenBy goes.</summary>
    private int PrimaryKeys { get; init; }

    /// <summary>Returns the body of a lambda that takes a result, or the key and the value of a record.</summary>
    public Expression BodyOf(LambdaExpression lambda)
    {
        ArgumentNullException.ThrowIfNull(lambda);

        // The lambda gets the expression of the last Select in each place where it uses the result, and would draw each anew.
        _ = Lambdas.Replace(Element, static node =>
            RecordUses.IsRandom(node)
                ? throw QueryErrors.After("A further lambda", "a Select with a random value")
                : null
        );
        Expression body = lambda.Parameters.Count == 2 ? Map.Parameters.BodyOf(lambda) : Lambdas.Apply(lambda, Element);
        return Groups?.WithKeys(body) ?? body;
    }

    public QueryModel Where(LambdaExpression predicate) => Where(BodyOf(predicate));

    public QueryModel Where(Expression condition) => Unsliced("A filter") with { Filters = Filters.Add(condition) };

    public QueryModel Select(LambdaExpression selector) => this with { Element = BodyOf(selector), PrimaryKeys = 0 };

    public QueryModel OrderBy(LambdaExpression key, bool isDescending) => OrderBy(BodyOf(key), isDescending);

    public QueryModel OrderBy(Expression key, bool isDescending) =>
        Unsliced("OrderBy") with
        {
            Order = Order.Insert(0, (key, isDescending)),
            PrimaryKeys = 1,
        };

    public QueryModel ThenBy(LambdaExpression key, bool isDescending) =>
        PrimaryKeys == 0
            ? throw QueryErrors.ThenByAlone()
            : Unsliced("ThenBy") with
            {
                Order = Order.Insert(PrimaryKeys, (BodyOf(key), isDescending)),
                PrimaryKeys = PrimaryKeys + 1,
            };

    public QueryModel Reverse() =>
        Unsliced("Reverse or Last") with
        {
            Order = [.. Order.Select(one => (one.Key, !one.IsDescending))],
            IsReversed = !IsReversed,
            PrimaryKeys = 0,
        };

    /// <summary>As in LINQ, a negative count means 0.</summary>
    public QueryModel Skipping(int count) =>
        this with
        {
            Skip = Skip + Math.Max(count, 0),
            Take = Take is { } take ? Math.Max(take - Math.Max(count, 0), 0) : null,
        };

    public QueryModel Taking(int count) => this with { Take = Math.Clamp(count, 0, Take ?? int.MaxValue) };

    /// <summary>Returns the query of the groups.</summary>
    /// <param name="key">What the rows are grouped by.</param>
    /// <param name="group">Stands for a group. If it is null, the results are the keys, as after Distinct.</param>
    public QueryModel GroupBy(Expression key, ParameterExpression? group)
    {
        string step = group is null ? "Distinct" : "GroupBy";
        GroupModel groups = new(
            Groups is null ? Unsliced(step) : throw QueryErrors.After(step, "GroupBy or Distinct"),
            key,
            group
        );
        return new(Source, group ?? groups.Key) { Groups = groups };
    }

    private QueryModel Unsliced(string step) => IsSliced ? throw QueryErrors.After(step, "Skip or Take") : this;
}
