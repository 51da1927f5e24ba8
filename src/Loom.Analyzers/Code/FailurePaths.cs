using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Code;

/// <summary>
/// Follows a failure that a catch block has turned into a value, such as a flag or the <c>false</c> of a helper, to the
/// branch of the <c>if</c> that handles it.
/// </summary>
internal static class FailurePaths
{
    /// <summary>Stands for the caught exception, of which only one thing is known: it is not null.</summary>
    private static readonly object Caught = new();

    /// <summary>Returns the branches that run because this block has run.</summary>
    public static IEnumerable<IOperation> BranchesAfter(this WorkflowCode code, ICatchClauseOperation clause) =>
        ThroughVariables(clause).Concat(code.ThroughResult(clause)).OfType<IOperation>();

    private static IEnumerable<IOperation?> ThroughVariables(ICatchClauseOperation clause)
    {
        // A variable that the try sets in its last statement still has its first value after a failure.
        ITryOperation attempt = (ITryOperation)clause.Parent!;
        List<ISimpleAssignmentOperation> notes = [.. AssignmentsIn(clause.Handler.Operations)];
        IEnumerable<(IOperation Target, IOperation? Value)> skipped = AssignmentsIn(
                attempt.Body.Operations.Skip(attempt.Body.Operations.Length - 1)
            )
            .Where(one => !Mentions(clause, SymbolOf(one.Target)))
            .Select(one => (one.Target, OriginOf(one.Target)));
        return notes
            .Select(one => (one.Target, Value: (IOperation?)one.Value))
            .Concat(skipped)
            .Select(one => BranchAfter(attempt, SymbolOf(one.Target), ValueOf(one.Value, clause)));
    }

    private static IEnumerable<IOperation?> ThroughResult(this WorkflowCode code, ICatchClauseOperation clause)
    {
        if (clause.Handler.Operations.LastOrDefault() is not IReturnOperation exit)
        {
            return [];
        }

        Optional<object?> value = ValueOf(exit.ReturnedValue, clause);
        return code.CallersOf(clause.Function())
            .Select(call => call.Consumer())
            .OfType<IAwaitOperation>()
            .Select(result =>
                result.Consumer()?.Parent is IVariableDeclaratorOperation variable
                    ? BranchAfter(variable, variable.Symbol, value)
                    : BranchOf(result.Statement(), part => part == result, value)
            );
    }

    private static IEnumerable<ISimpleAssignmentOperation> AssignmentsIn(IEnumerable<IOperation> statements) =>
        statements
            .OfType<IExpressionStatementOperation>()
            .Select(one => one.Operation)
            .OfType<ISimpleAssignmentOperation>()
            .Where(one => one.Target is ILocalReferenceOperation);

    private static Optional<object?> ValueOf(IOperation? value, ICatchClauseOperation clause) =>
        AreSame(SymbolOf(value?.Unwrapped()), clause.Locals.FirstOrDefault())
            ? new Optional<object?>(Caught)
            : value?.Unwrapped().ConstantValue ?? default;

    /// <summary>Looks only at the next statement that uses the variable, because that may change it.</summary>
    private static IOperation? BranchAfter(IOperation start, ISymbol? variable, Optional<object?> value) =>
        BranchOf(
            start.StatementsAfter().FirstOrDefault(one => Mentions(one, variable)),
            part => AreSame(SymbolOf(part), variable),
            value
        );

    private static IOperation? BranchOf(IOperation? statement, Func<IOperation, bool> holds, Optional<object?> value)
    {
        if (statement is not IConditionalOperation choice || !value.HasValue)
        {
            return null;
        }

        return Evaluate(choice.Condition) switch
        {
            true => choice.WhenTrue,
            false => choice.WhenFalse,
            null => null,
        };

        bool? Evaluate(IOperation test) =>
            test switch
            {
                _ when holds(test) => value.Value as bool?,
                IUnaryOperation { OperatorKind: UnaryOperatorKind.Not } not => !Evaluate(not.Operand),
                IBinaryOperation { OperatorKind: BinaryOperatorKind.Equals } equal
                    when holds(equal.LeftOperand.Unwrapped()) => Is(equal.RightOperand),
                IBinaryOperation { OperatorKind: BinaryOperatorKind.NotEquals } unequal
                    when holds(unequal.LeftOperand.Unwrapped()) => !Is(unequal.RightOperand),
                IIsPatternOperation match when holds(match.Value.Unwrapped()) => Evaluate(match.Pattern),
                INegatedPatternOperation not => !Evaluate(not.Pattern),
                IConstantPatternOperation constant => Is(constant.Value),
                _ => null,
            };

        bool? Is(IOperation other) =>
            other.Unwrapped().ConstantValue is { HasValue: true } constant ? Equals(constant.Value, value.Value) : null;
    }
}
