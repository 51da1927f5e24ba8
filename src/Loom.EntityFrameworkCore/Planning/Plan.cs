using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>The plan of a query, an update or a delete. EF Core caches it, and any number of threads may run it.</summary>
internal sealed class Plan
{
    /// <summary>The tag of an update or a delete that may commit its rows in several steps.</summary>
    public const string InStepsTag = "Loom: in steps";

    private readonly Query query;
    private readonly TableRead?[] slots;
    private readonly TableRead[] tables;
    private readonly int memos;

    /// <param name="statement">EF Core's finished tree.</param>
    public Plan(Expression statement)
    {
        (
            TableExpression? target,
            SelectExpression select,
            IReadOnlyList<ColumnValueSetter>? setters,
            ISet<string> tags
        ) = statement switch
        {
            UpdateExpression update => (update.Table, update.SelectExpression, update.ColumnValueSetters, update.Tags),
            DeleteExpression delete => (delete.Table, delete.SelectExpression, null, delete.Tags),
            _ => (
                (TableExpression?)null,
                (SelectExpression)statement,
                (IReadOnlyList<ColumnValueSetter>?)null,
                ((SelectExpression)statement).Tags
            ),
        };
        PlanContext context = new()
        {
            TargetAlias = target?.Alias,
            SortsNullsLast = tags.Contains(QueryOptions.NullsLastTag),
        };
        query = SelectPlanner.Plan(context, select, outer: null, project: target is null ? null : ProjectTarget);
        slots = [.. context.Slots];
        memos = context.Memos;
        Parameters = [.. context.Parameters];
        ReadAdvice[] missing =
        [
            .. slots.Select(one => one?.Advice).OfType<ReadAdvice>().Where(one => one.IsIndexMissing).Distinct(),
        ];
        MissingIndex = missing.FirstOrDefault()?.Text;
        Text =
            context.Text
            + string.Concat(missing.Select(one => $"{Environment.NewLine}-- To read fewer rows, add: {one.Text}"));
        Names = [.. select.Projection.Select(one => one.Alias)];
        RequiredColumns =
        [
            .. select.Projection.Select(one =>
                one.Expression is ColumnExpression { IsNullable: false } column ? column.Name : null
            ),
        ];
        Types =
        [
            .. select.Projection.Select(one =>
                one.Expression.TypeMapping is { } mapping ? Model.Values.StoredTypeOf(mapping) : one.Type
            ),
        ];
        Target = target is null ? null : Table.Of(target.Table);
        Setters = setters?.Select(one => Target![one.Column.Name]).ToArray();
        ReadsOneRow = context.ReadsOneRow is [true];
        MayRepeatTarget = select.Tables.Count > 1;
        RunsInSteps = tags.Contains(InStepsTag);
        Freshness = QueryFreshness.OfTags(tags);
        tables = [.. slots.OfType<TableRead>()];

        Eval[] ProjectTarget(Scope scope)
        {
            int slot = scope.Find(target.Alias).Slot;
            return
            [
                run => ((TableRow?)run.Slots[slot])?.Owned(),
                .. scope.Plan(setters?.Select(one => one.Value) ?? []),
            ];
        }
    }

    public SqlParameterExpression[] Parameters { get; }

    /// <summary>The plan for people, as comments of SQL.</summary>
    public string Text { get; }

    /// <summary>The line that adds an index without which it reads a whole table, or null.</summary>
    public string? MissingIndex { get; }

    /// <summary>The statement without its values, for the list of slow queries.</summary>
    public string Form { get; set; } = "";

    /// <summary>The names of a query's columns.</summary>
    public string[] Names { get; }

    public Type[] Types { get; }

    /// <summary>For each column of a query, the name of the required column that it reads, or null.</summary>
    public string?[] RequiredColumns { get; }

    /// <summary>The table that it changes, or null for a query.</summary>
    public Table? Target { get; }

    /// <summary>The columns that an update sets, or null for a delete.</summary>
    public TableColumn[]? Setters { get; }

    /// <summary>Whether all that it reads is one row, by its primary key.</summary>
    public bool ReadsOneRow { get; }

    /// <summary>Whether a join may give a row of the target more than once.</summary>
    public bool MayRepeatTarget { get; }

    public bool RunsInSteps { get; }

    /// <summary>The freshness that the query asks for, or null for that of its context.</summary>
    public QueryFreshness? Freshness { get; }

    /// <summary>Whether its last run was too long for a thread of the pool, so that the next starts on another at once.</summary>
    public bool WasLong { get; set; }

    /// <summary>Returns the keys in the store on which the result depends.</summary>
    public KeyRange[] KeysIn(LoomDatabase database, object?[] arguments) =>
        Array.ConvertAll(tables, one => one.KeysIn(database, arguments));

    /// <summary>Runs the plan. For an update or a delete, a row is the target's <see cref="TableRow"/> and then the values of the setters.</summary>
    public IEnumerable<object?[]> Rows(
        RowView view,
        object?[] arguments,
        IReadOnlyList<ReadOnlyMemory<byte>>? targets = null
    )
    {
        PlanRun run = new(view, arguments, slots, memos) { Targets = targets };
        foreach (object?[] row in query(run))
        {
            run.RowsUsed++;
            yield return row;
        }

        if (SlowQuery.IsSlow(run.RowsRead.Length == 0 ? 0 : run.RowsRead.Max(), run.RowsUsed))
        {
            Report(run);
        }
    }

    /// <summary>Names the table of which a run has read the most rows in vain, and prefers one for which there is advice.</summary>
    private void Report(PlanRun run)
    {
        TableRead? worst = tables
            .Where(one => SlowQuery.IsSlow(run.RowsRead[one.Slot], run.RowsUsed))
            .MaxBy(one => (one.Advice is not null, run.RowsRead[one.Slot]));
        if (worst is not null)
        {
            run.View.Stored.Database.NoteSlow(
                worst.Table,
                new(Form, run.RowsRead[worst.Slot], run.RowsUsed) { Advice = worst.Advice?.Text }
            );
        }
    }
}
