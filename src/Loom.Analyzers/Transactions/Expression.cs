using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Transactions;

/// <summary>An expression, with the call through which the analyzer has reached it if it lies in a helper.</summary>
internal sealed class Expression(IOperation operation, Expression? call = null)
{
    /// <summary>The analyzer follows a value through at most this many nested helpers.</summary>
    public const int MaxDepth = 4;

    public IOperation Operation { get; } = operation.Unwrapped();

    /// <summary>The call of the helper that contains this expression, or null in the code that is being checked.</summary>
    public Expression? Call => call;

    public int Depth => call is null ? 0 : call.Depth + 1;

    /// <summary>The place in the code that is being checked: this expression, or the outermost call that leads to it.</summary>
    public IOperation Site => call?.Site ?? Operation;

    /// <summary>Returns another expression of the same function.</summary>
    public Expression? Beside(IOperation? other) => other is null ? null : new(other, call);

    /// <summary>Returns what the helper's caller has passed for a parameter or for <c>this</c>, or null for all else.</summary>
    public Expression? InCaller()
    {
        if (call?.Operation is not IInvocationOperation invocation)
        {
            return null;
        }

        // The call may name an interface, whose parameters are other symbols.
        return Operation switch
        {
            IParameterReferenceOperation { Parameter: var own }
                when own.ContainingSymbol.Name.Split('.').Last() == invocation.TargetMethod.Name => call.Beside(
                invocation.Arguments.FirstOrDefault(one => one.Parameter?.Ordinal == own.Ordinal)?.Value
            ),
            _ when IsThis(Operation) => call.Beside(invocation.Instance),
            _ => null,
        };
    }

    /// <summary>Returns whether two expressions compute the same value from the same variables and constants.</summary>
    public static bool AreEqual(Expression? one, Expression? other)
    {
        if (one is null || other is null)
        {
            return one == other;
        }

        one = one.Resolved();
        other = other.Resolved();
        IOperation left = one.Operation;
        IOperation right = other.Operation;
        if (left.ConstantValue.HasValue || right.ConstantValue.HasValue)
        {
            return Equals(left.ConstantValue, right.ConstantValue);
        }

        bool isSameStep = (left, right) switch
        {
            (IMemberReferenceOperation a, IMemberReferenceOperation b) => AreSame(a.Member, b.Member),
            (IInvocationOperation a, IInvocationOperation b) => AreSame(a.TargetMethod, b.TargetMethod),
            (ILocalReferenceOperation or IParameterReferenceOperation, _) => AreSame(SymbolOf(left), SymbolOf(right)),
            _ => left.Kind == right.Kind && (left.IsImplicit || left.Syntax.IsKind(right.Syntax.Kind())),
        };
        return isSameStep
            && left.ChildOperations.Count == right.ChildOperations.Count
            && left.ChildOperations.Zip(right.ChildOperations, (a, b) => AreEqual(one.Beside(a), other.Beside(b)))
                .All(isEqual => isEqual);
    }

    /// <summary>Replaces a helper's parameter with the caller's argument, and that of a step with its input.</summary>
    public Expression Resolved() =>
        (InCaller() ?? Beside(CallOfLambda(Operation)?.Argument("input")))?.Resolved() ?? this;

    /// <summary>For the first parameter of a lambda, returns the call that gets this lambda. Otherwise it returns null.</summary>
    public static IInvocationOperation? CallOfLambda(IOperation use) =>
        use is IParameterReferenceOperation { Parameter: { Ordinal: 0 } parameter }
            ? use.Ancestors().FirstOrDefault(one => AreSame(one.Method(), parameter.ContainingSymbol))?.PassedTo()
            : null;
}
