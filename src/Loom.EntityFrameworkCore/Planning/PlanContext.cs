using System.Linq.Expressions;
using System.Text;
using Loom.EntityFrameworkCore.Execution;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>What all parts of one statement share while it is planned.</summary>
internal sealed class PlanContext
{
    private readonly Dictionary<Expression, HashSet<string>> outerAliases = new(ReferenceEqualityComparer.Instance);
    private readonly OrderedDictionary<string, SqlParameterExpression> parameters = [];
    private readonly StringBuilder text = new();

    /// <summary>The parameters, in the order of <c>PlanRun.Arguments</c>.</summary>
    public IEnumerable<SqlParameterExpression> Parameters => parameters.Values;

    /// <summary>For each slot, what the statement needs of its stored table, or null if it holds something else.</summary>
    public List<TableRead?> Slots { get; } = [];

    public int Memos { get; private set; }

    /// <summary>The alias of the table that an update or a delete changes, or null in a query.</summary>
    public string? TargetAlias { get; init; }

    /// <summary>Whether null sorts behind all values, as on PostgreSQL.</summary>
    public bool SortsNullsLast { get; init; }

    /// <summary>For each read of a table, whether it is that of one row by its primary key.</summary>
    public List<bool> ReadsOneRow { get; } = [];

    /// <summary>Whether a part that was planned so far reads a whole table.</summary>
    public bool HasScan { get; set; }

    /// <summary>The plan for people, as comments of SQL.</summary>
    public string Text => text.ToString();

    public int NewSlot()
    {
        Slots.Add(null);
        return Slots.Count - 1;
    }

    public int NewMemo() => Memos++;

    public int PositionOf(SqlParameterExpression parameter)
    {
        parameters.TryAdd(parameter.Name, parameter, out int position);
        return position;
    }

    /// <summary>Returns the keys that give an order. Each of them sorts null first, as an index does.</summary>
    public OrderingExpression[] KeysOf(IEnumerable<OrderingExpression> orderings) =>
        [
            .. orderings
                .Where(one => one.Expression is not (SqlConstantExpression or SqlParameterExpression))
                .SelectMany(
                    IEnumerable<OrderingExpression> (one) =>
                        SortsNullsLast && one.Expression is not ColumnExpression { IsNullable: false }
                            ? [new(TableBounds.IsNull(one.Expression), one.IsAscending), one]
                            : [one]
                ),
        ];

    /// <summary>Adds a line to the plan's text.</summary>
    public void Explain(Scope scope, string line) =>
        text.AppendLine().Append("-- ").Append(' ', 2 * scope.Depth).Append(line.ReplaceLineEndings(" "));

    /// <summary>Returns the aliases of the tables that an expression uses and does not define itself.</summary>
    public HashSet<string> AliasesIn(Expression expression)
    {
        if (!outerAliases.TryGetValue(expression, out HashSet<string>? aliases))
        {
            AliasFinder finder = new();
            finder.Visit(expression);
            outerAliases[expression] = aliases = [.. finder.Used.Except(finder.Defined)];
        }

        return aliases;
    }

    /// <summary>Returns whether an expression may have another value each time that it is computed.</summary>
    public static bool IsRandom(Expression expression)
    {
        AliasFinder finder = new();
        finder.Visit(expression);
        return finder.HasRandom;
    }

    private sealed class AliasFinder : ExpressionVisitor
    {
        public HashSet<string> Used { get; } = [];

        public HashSet<string> Defined { get; } = [];

        public bool HasRandom { get; private set; }

        protected override Expression VisitExtension(Expression node)
        {
            HasRandom |= node is SqlFunctionExpression { Name: "RAND" or "Guid.NewGuid" or "Guid.CreateVersion7" };
            if (node is ColumnExpression column)
            {
                Used.Add(column.TableAlias);
            }
            else if (node is TableExpressionBase { Alias: { } alias })
            {
                Defined.Add(alias);
            }

            return base.VisitExtension(node);
        }
    }
}
