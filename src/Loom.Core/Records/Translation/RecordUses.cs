using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Finds the parts of an expression that depend on a record. All other parts are values, such as a captured variable or
/// <c>DateTime.UtcNow.AddDays(-7)</c>, and run once in the caller.
/// </summary>
internal sealed class RecordUses : ExpressionVisitor
{
    private readonly HashSet<Expression> dependent = [];

    // The parameters of the lambdas around the present node, the outermost first.
    private readonly List<ParameterExpression> declared = [];

    // The lowest position there of a parameter that the present node uses. A parameter from outside has -1.
    private int lowest = int.MaxValue;

    /// <summary>Whether values must be the same on each server and at each time, as those of an index must.</summary>
    public bool NeedsConstants { get; init; }

    /// <summary>Returns whether a part of an expression that was visited uses no parameter from outside of that part.</summary>
    public bool IsValue(Expression part) => !dependent.Contains(part);

    /// <summary>Runs a part for which <see cref="IsValue"/> holds.</summary>
    /// <exception cref="NotSupportedException">It is no constant, but must be one.</exception>
    public object? ValueOf(Expression part)
    {
        if (NeedsConstants)
        {
            _ = Lambdas.Replace(part, node =>
                IsConstant(node)
                    ? null
                    : throw new NotSupportedException(
                        $"'{Lambdas.Show(node)}' is not part of the record and no const, so it could differ between servers."
                    )
            );
        }

        return Lambdas.Evaluate(part);
    }

    public override Expression? Visit(Expression? node)
    {
        if (node is null)
        {
            return null;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        int outer = lowest;
        lowest =
            node is ParameterExpression parameter ? declared.LastIndexOf(parameter)
            : IsRandom(node) ? -1
            : int.MaxValue;
        base.Visit(node);
        if (lowest < declared.Count)
        {
            dependent.Add(node);
        }

        lowest = Math.Min(lowest, outer);
        return node;
    }

    protected override Expression VisitLambda<T>(Expression<T> node)
    {
        declared.AddRange(node.Parameters);
        Visit(node.Body);
        declared.RemoveRange(declared.Count - node.Parameters.Count, node.Parameters.Count);
        return node;
    }

    /// <summary>Returns whether a call is meant to differ for each record. To run it once would silently shuffle nothing.</summary>
    public static bool IsRandom(Expression node) =>
        node is MethodCallExpression { Method: var method }
        && (method.DeclaringType == typeof(Random) || method.Name == nameof(Guid.NewGuid));

    /// <summary>Fields such as Guid.Empty, and calls such as <c>TimeSpan.FromDays(1)</c>, count although C# cannot declare them const.</summary>
    private static bool IsConstant(Expression node) =>
        node switch
        {
            MemberExpression { Member: FieldInfo { IsStatic: true, IsInitOnly: true } field } => TypeFacts.IsScalar(
                field.DeclaringType!
            ),
            MethodCallExpression call => call.Method.DeclaringType == typeof(TimeSpan)
                && call.Method.Name.StartsWith("From", StringComparison.Ordinal),
            NewExpression made => TypeFacts.IsScalar(made.Type) && made.Type != typeof(DateTimeOffset),
            UnaryExpression cast => cast.Method is null || cast.Method.DeclaringType == typeof(decimal),
            _ => node is ConstantExpression or NewArrayExpression,
        };
}
