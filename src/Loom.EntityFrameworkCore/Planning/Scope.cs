using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>The tables and aggregates of one SELECT, which its subqueries see too.</summary>
internal sealed class Scope(PlanContext plan, Scope? parent, SelectExpression select)
{
    private readonly Dictionary<string, ScopeTable> tables = [];
    private readonly List<int> slots = [];

    public PlanContext Context => plan;

    public SelectExpression Select => select;

    public int Depth => parent is null ? 0 : parent.Depth + 1;

    /// <summary>The slots that make up one of its rows. They are complete once all its expressions are planned.</summary>
    public int[] Slots => [.. slots];

    /// <summary>How many of its rows are skipped or returned at most, or null if it has no limit.</summary>
    public Func<PlanRun, long>? Wanted { get; set; }

    public List<Aggregate> Aggregates { get; } = [];

    public List<Numbering> Numberings { get; } = [];

    public bool Has(string alias) => tables.ContainsKey(alias);

    public ScopeTable Find(string alias) =>
        tables.GetValueOrDefault(alias)
        ?? parent?.Find(alias)
        ?? throw new InvalidOperationException($"No table of the query has the alias {alias}.");

    public int NewSlot()
    {
        slots.Add(plan.NewSlot());
        return slots[^1];
    }

    public ScopeTable Add(TableExpressionBase source)
    {
        IEnumerable<string> columns = source switch
        {
            TableExpression or TableValuedFunctionExpression { Name: Functions.Each } => [],
            SelectExpression inner => inner.Projection.Select(one => one.Alias),
            SetOperationBase set => set.Source1.Projection.Select(one => one.Alias),
            ValuesExpression values => values.ColumnNames,
            _ => throw DbErrors.NoSql(),
        };
        int slot = NewSlot();
        if (source is TableExpression stored)
        {
            plan.Slots[slot] = new(Table.Of(stored.Table), slot, isTarget: source.Alias == plan.TargetAlias);
        }

        return tables[source.Alias!] = new(source, plan.Slots[slot], [.. columns], slot, this);
    }
}

/// <summary>One table of a FROM clause.</summary>
/// <param name="Source">Its expression.</param>
/// <param name="Read">What is needed of the stored table, or null for a subquery or a list.</param>
/// <param name="Columns">The names of the columns of a subquery, whose slot holds their values as an array.</param>
/// <param name="Slot">The slot for its present row.</param>
/// <param name="Owner">Its SELECT.</param>
internal sealed record ScopeTable(TableExpressionBase Source, TableRead? Read, string[] Columns, int Slot, Scope Owner)
{
    public Table? Table => Read?.Table;

    public string Alias => Source.Alias!;
}
