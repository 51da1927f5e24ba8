using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Translates a <see cref="QueryModel"/> for one run, with the present values of its captured variables.</summary>
internal sealed class QueryTranslation
{
    private const int MaxDepth = 100;

    private readonly QueryModel model;
    private readonly RecordParameters record;
    private readonly TermTranslator translator;
    private readonly List<GroupAggregate> aggregates = [];
    private readonly Expression? element;
    private readonly SelectedMembers? selected;

    /// <param name="model">The query.</param>
    /// <param name="returnsRows">Whether <see cref="Materializer"/> will be needed.</param>
    /// <param name="value">An expression over the rows whose term the caller needs as <see cref="Value"/>, or null.</param>
    /// <exception cref="NotSupportedException">A part of the query cannot run in the store.</exception>
    public QueryTranslation(QueryModel model, bool returnsRows, Expression? value = null)
    {
        this.model = model;
        record = model.Map.Parameters;
        translator = new(record);
        try
        {
            element = returnsRows ? OverColumns(model.Element) : null;
            Value = value is null ? null : translator.Translate(OverColumns(value));
            StoreQuery rows = model.Groups is { } groups ? OfGroups(groups) : OfRecords(model);
            bool isOutsideTransaction = (model.Source.Reader.Transaction ?? TransactionReads.Current) is null;
            selected =
                element is null || model.Groups is not null
                    ? null
                    : SelectedMembers.Of(model.Map, element, isOutsideTransaction);
            Query = rows with { Skip = model.Skip, Take = model.Take, Columns = selected?.Columns };
            RequireBounded(Query);
        }
        catch (Exception reason) when (reason is NotSupportedException or InsufficientExecutionStackException)
        {
            throw QueryErrors.Untranslatable(
                model.Map.Indexes.Name,
                reason is NotSupportedException ? reason : QueryErrors.TooComplex()
            );
        }
    }

    public StoreQuery Query { get; }

    public Term? Value { get; }

    private IEnumerable<ParameterExpression> Columns =>
        model.Groups!.Keys.Select(key => key.Column).Concat(aggregates.Select(one => one.Column));

    /// <summary>Returns the function that makes the result of a row. The last Select runs in it, so that may be any C#.</summary>
    /// <param name="reader">The reader of the query, whose transaction keeps track of the objects.</param>
    public Func<Row, object?> Materializer(Reader reader)
    {
        ITypedMap map = model.Map;
        if (element == record.Value)
        {
            return row => map.ValueOf(row.Record!, reader);
        }

        if (model.Groups is not null)
        {
            List<ParameterExpression> columns = [.. Columns];
            Func<object?[], object?> ofColumns = Lambdas.Interpret(new NullPropagation().Visit(element)!, columns);
            bool[] isUsed = [.. columns.Select(Uses)];
            return row =>
                ofColumns([
                    .. columns.Select(
                        (column, i) => isUsed[i] ? ClrValues.ToObject(row.Columns![i], column.Type) : null
                    ),
                ]);
        }

        if (selected is null)
        {
            return OfRecord(reader);
        }

        // A row has its whole record if its members alone cannot tell, which is rare.
        Func<Row, object?> ofMembers = selected.Materializer();
        Func<Row, object?>? ofRecord = null;
        return row => row.Record is null ? ofMembers(row) : (ofRecord ??= OfRecord(reader))(row);
    }

    private static void RequireBounded(StoreQuery query)
    {
        int columns = Math.Max(
            query.Order.Keys.Length,
            Math.Max(query.Grouping?.Keys.Length ?? 0, query.Grouping?.Aggregates.Length ?? 0)
        );
        if (columns > ScanRequest.MaxColumns || query.Terms.Any(static term => IsDeeper(term, MaxDepth)))
        {
            throw QueryErrors.TooComplex();
        }

        if (query.Groups is { } groups)
        {
            RequireBounded(groups);
        }
    }

    private static bool IsDeeper(Term term, int levels) =>
        levels == 0 || Array.Exists(term.Operands, one => IsDeeper(one, levels - 1));

    private Func<Row, object?> OfRecord(Reader reader)
    {
        ITypedMap map = model.Map;
        Expression body = new NullPropagation(record.Key, record.Value).Visit(element)!;
        Func<object?[], object?> ofRecord = Lambdas.Interpret(body, [record.Key, record.Value, record.Revision]);
        bool usesKey = Uses(record.Key);
        bool usesValue = Uses(record.Value);
        return row =>
            ofRecord([
                usesKey ? map.KeyOf(row.Place.Id) : null,
                usesValue ? map.ValueOf(row.Record!, reader) : null,
                row.Record!.ModRevision,
            ]);
    }

    private bool Uses(ParameterExpression parameter)
    {
        bool isFound = false;
        Lambdas.Replace(element!, node =>
        {
            isFound |= node == parameter;
            return null;
        });
        return isFound;
    }

    /// <summary>Replaces the aggregates in an expression over a group, and lets the translator know all columns so far.</summary>
    private Expression OverColumns(Expression expression)
    {
        if (model.Groups is not { } groups)
        {
            return expression;
        }

        Expression replaced = groups.WithAggregates(expression, aggregates);
        foreach ((int position, ParameterExpression column) in Columns.Index())
        {
            translator.Bind(column, new(TermKind.Column) { Position = position });
        }

        return replaced;
    }

    private Term? FilterOf(IEnumerable<Expression> conditions)
    {
        Term filter = Logic.And(conditions.Select(translator.Translate));
        return filter == Term.True ? null : filter;
    }

    private SortKey[] SortKeysOf(IEnumerable<(Expression Key, bool IsDescending)> order) =>
        [
            .. from key in order
            from part in translator.TranslateParts(key.Key)
            where part.Kind != TermKind.Constant
            select new SortKey(part, key.IsDescending),
        ];

    private StoreQuery OfRecords(QueryModel records)
    {
        Term? filter = FilterOf(records.Filters);
        RowOrder order = WithoutKey(new(SortKeysOf(records.Order), records.IsReversed));
        return new(filter, order) { Checks = translator.Checks, KnownTypes = record.KnownTypes };
    }

    /// <summary>Turns a sort by the whole key into the direction of the ids, which needs no index and no sorting.</summary>
    private RowOrder WithoutKey(RowOrder order)
    {
        int first = record.KeysSortAsStored
            ? Array.FindIndex(order.Keys, key => key.Term.Equals(record.KeyParts[0]))
            : -1;
        bool isWhole =
            first >= 0
            && order
                .Keys.Skip(first)
                .Take(record.KeyParts.Length)
                .SequenceEqual(record.KeyParts.Select(part => new SortKey(part, order.Keys[first].IsDescending)));
        return isWhole ? new(order.Keys[..first], order.Keys[first].IsDescending) : order;
    }

    private StoreQuery OfGroups(GroupModel groups)
    {
        Term? filter = FilterOf([.. model.Filters.Select(OverColumns)]);
        SortKey[] sort = SortKeysOf([.. model.Order.Select(one => (OverColumns(one.Key), one.IsDescending))]);
        Grouping grouping = new(
            [.. groups.Keys.Select(key => translator.Translate(key.Value))],
            [.. aggregates.Select(TermOf)]
        );
        StoreQuery records = OfRecords(groups.Records) with { Grouping = grouping };

        // Groups that tie are in the order of their first records, whose sort values follow the aggregates in a row.
        int next = grouping.Keys.Length + grouping.Aggregates.Length;
        RowOrder ties = model.IsReversed ? records.Order.Reversed() : records.Order;
        IEnumerable<SortKey> ofFirst = ties.Keys.Select(
            (key, i) => key with { Term = new(TermKind.Column) { Position = next + i } }
        );
        return new(filter, new([.. sort, .. ofFirst], ties.IsIdDescending)) { Groups = records };
    }

    private Term TermOf(GroupAggregate aggregate)
    {
        GroupModel groups = model.Groups!;
        Term value = aggregate.Value is null ? Term.True : translator.Translate(groups.OverRecord(aggregate.Value));
        Term condition = FilterOf(aggregate.Conditions.Select(groups.OverRecord)) ?? Term.True;
        return new(aggregate.Kind, Term.True, condition, value) { Form = ClrValues.FormOf(aggregate.Column.Type) };
    }
}
