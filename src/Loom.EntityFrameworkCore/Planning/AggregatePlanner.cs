using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Adds an aggregate to the SELECT whose groups it folds.</summary>
internal static class AggregatePlanner
{
    /// <summary>Returns the function that reads the aggregate's result, or null if the function is no aggregate.</summary>
    public static Eval? TryPlan(Scope scope, SqlFunctionExpression function)
    {
        if (KindOf(function.Name) is not { } kind || function.Arguments is not [var argument, ..] all)
        {
            return null;
        }

        if (kind is AggregateKind.Sum or AggregateKind.Average)
        {
            ConvertedValues.RequireNumber(argument);
        }

        Scope owner = OwnerOf(scope, argument);
        OrderingExpression[] orderings = scope.Context.KeysOf(
            all.Skip(2)
                .Chunk(2)
                .Select(pair => new OrderingExpression(pair[0], pair[1] is SqlConstantExpression { Value: true }))
        );
        Eval? value =
            argument is SqlFragmentExpression
                ? null
                : owner.Plan((argument as DistinctExpression)?.Operand ?? argument);
        int slot = owner.NewSlot();
        owner.Aggregates.Add(
            new(kind, value, argument is DistinctExpression, slot)
            {
                Separator = kind == AggregateKind.Join ? owner.Plan(all[1]) : null,
                Keys = owner.Plan(orderings.Select(one => one.Expression)),
                Ascends = Array.ConvertAll(orderings, one => one.IsAscending),
            }
        );
        return run => run.Slots[slot];
    }

    private static AggregateKind? KindOf(string name) =>
        name switch
        {
            "COUNT" => AggregateKind.Count,
            "SUM" => AggregateKind.Sum,
            "AVG" => AggregateKind.Average,
            "MIN" => AggregateKind.Min,
            "MAX" => AggregateKind.Max,
            Functions.StringAggregate => AggregateKind.Join,
            _ => null,
        };

    /// <summary>As in SQL, an aggregate of only the columns of an outer group belongs to that group.</summary>
    private static Scope OwnerOf(Scope scope, SqlExpression argument)
    {
        HashSet<string> aliases = scope.Context.AliasesIn(argument);
        return
            aliases.Count > 0
            && !aliases.Any(scope.Has)
            && scope.Find(aliases.First()).Owner is { Select.GroupBy.Count: > 0 } outer
            ? outer
            : scope;
    }
}
