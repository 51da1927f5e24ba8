using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>A GroupBy. It turns the expressions over a group into expressions over its columns: its keys and its aggregates.</summary>
internal sealed class GroupModel
{
    private readonly ParameterExpression? group;
    private readonly List<(Expression Value, ParameterExpression Column)> keys = [];

    /// <param name="records">The query of the records.</param>
    /// <param name="key">What they are grouped by.</param>
    /// <param name="group">Stands for a group in later lambdas. It is null for a Distinct.</param>
    public GroupModel(QueryModel records, Expression key, ParameterExpression? group)
    {
        this.group = group;
        Records = records;
        Key = Split(key);
    }

    public QueryModel Records { get; }

    /// <summary>Builds the key of a group from its columns.</summary>
    public Expression Key { get; }

    /// <summary>The single values of the key, each with the parameter of its column.</summary>
    public IReadOnlyList<(Expression Value, ParameterExpression Column)> Keys => keys;

    /// <summary>Replaces each <c>group.Key</c> with <see cref="Key"/>.</summary>
    public Expression WithKeys(Expression expression) =>
        Lambdas.Replace(expression, node =>
            node is MemberExpression { Member.Name: "Key" } key && key.Expression == group && group is not null
                ? Key
                : null
        );

    /// <summary>Returns an expression from inside an aggregate, in which each record computes the key of its group anew.</summary>
    public Expression OverRecord(Expression expression) =>
        Lambdas.Replace(expression, node => keys.Find(key => key.Column == node).Value);

    /// <summary>Replaces each aggregate over the group with the parameter of a column, which it adds to a list.</summary>
    /// <exception cref="NotSupportedException">The expression needs the group in another way.</exception>
    public Expression WithAggregates(Expression expression, List<GroupAggregate> aggregates) =>
        Lambdas.Replace(expression, node =>
        {
            if (
                node == group
                || (node is MethodCallExpression whole && RootOf(whole) == group && ElementsOf(whole) is not null)
            )
            {
                throw QueryErrors.WholeGroup(Lambdas.Show(node));
            }

            if (
                node is not MethodCallExpression { Arguments: [var source, ..] } call
                || call.Method.DeclaringType != typeof(Enumerable)
                || RootOf(source) != group
            )
            {
                return null;
            }

            aggregates.Add(AggregateOf(call) ?? throw QueryErrors.WholeGroup(Lambdas.Show(call)));
            return call.Method.Name == "All" ? Expression.Not(aggregates[^1].Column) : aggregates[^1].Column;
        });

    private static Expression RootOf(Expression chain) =>
        chain is MethodCallExpression { Object: null, Arguments: [var source, ..] } call
        && call.Method.DeclaringType == typeof(Enumerable)
            ? RootOf(source)
            : chain;

    /// <summary>Returns whether two objects of a type are equal if their members are. Only such objects can be keys.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = StateField.KeptByProps)]
    private static bool EqualsByMembers(Type type) =>
        KeyFormat.IsTuple(type)
        || Array.TrueForAll([typeof(object), type], other =>
            type.GetMethod(nameof(Equals), [other])?.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false)
            == true
        );

    private Expression Split(Expression key)
    {
        switch (key)
        {
            case NewExpression made
                when made.Members is not null || (!ClrValues.IsSingle(made.Type) && EqualsByMembers(made.Type)):
                return made.Update([.. made.Arguments.Select(Split)]);
            case MethodCallExpression { Method.Name: "Create" } tuple
                when tuple.Method.DeclaringType == typeof(ValueTuple):
                return tuple.Update(null, [.. tuple.Arguments.Select(Split)]);
            default:
                keys.Add((key, Expression.Parameter(key.Type, "Key")));
                return keys[^1].Column;
        }
    }

    private GroupAggregate? AggregateOf(MethodCallExpression call)
    {
        if (
            ElementsOf(call.Arguments[0]) is not (var conditions, var element)
            || call.Arguments is not ([_] or [_, LambdaExpression])
        )
        {
            return null;
        }

        Expression? body = call.Arguments is [_, LambdaExpression lambda] ? Lambdas.Apply(lambda, element) : null;
        ParameterExpression column = Expression.Parameter(call.Type, Lambdas.Show(call));
        return call.Method.Name switch
        {
            "Count" or "LongCount" => new(
                TermKind.Count,
                body is null ? conditions : [.. conditions, body],
                null,
                column
            ),
            "Any" => new(TermKind.Any, body is null ? conditions : [.. conditions, body], null, column),
            "All" => new(
                TermKind.Any,
                [.. conditions, Expression.Condition(body!, Expression.Constant(false), Expression.Constant(true))],
                null,
                column
            ),
            "Sum" or "Average" or "Min" or "Max" => new(
                Enum.Parse<TermKind>(call.Method.Name),
                conditions,
                body ?? element,
                column
            ),
            _ => null,
        };
    }

    /// <summary>Follows calls of Where and Select on the group. It returns null at any other call.</summary>
    private (Expression[] Conditions, Expression Element)? ElementsOf(Expression chain)
    {
        if (chain == group)
        {
            return ([], Records.Element);
        }

        if (
            chain
                is not MethodCallExpression
                {
                    Arguments: [var source, LambdaExpression { Parameters.Count: 1 } lambda]
                } call
            || ElementsOf(source) is not (var conditions, var element)
        )
        {
            return null;
        }

        return call.Method.Name switch
        {
            "Where" => ([.. conditions, Lambdas.Apply(lambda, element)], element),
            "Select" => (conditions, Lambdas.Apply(lambda, element)),
            _ => null,
        };
    }
}

/// <summary>One aggregate over the records of a group.</summary>
/// <param name="Kind">Which aggregate it is.</param>
/// <param name="Conditions">What a record must meet to count.</param>
/// <param name="Value">The value of a record, or null for a count.</param>
/// <param name="Column">Stands for the result.</param>
internal sealed record GroupAggregate(
    TermKind Kind,
    Expression[] Conditions,
    Expression? Value,
    ParameterExpression Column
);
