using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds a captured variable that one run of a function leaves to the next. After <c>isBooked = true</c> and a conflict, the
/// second run finds the slot taken and returns, and the caller is told that it has booked.
/// </summary>
internal static class KeptState
{
    /// <param name="function">The function of a transaction or of an update.</param>
    public static IEnumerable<Diagnostic> Check(IOperation function) =>
        function
            .Descendants()
            .Where(write => IsKept(write, function))
            .GroupBy(write => PathOf(TargetOf(write))[0], SymbolEqualityComparer.Default)
            .Select(writes => TransactionRules.KeptState.At(writes.First(), writes.Key!.Name));

    private static bool IsKept(IOperation write, IOperation function)
    {
        // Code that passes a variable to Interlocked counts the runs on purpose.
        if (
            write is IArgumentOperation { Parameter.RefKind: RefKind.Ref }
            || TargetOf(write) is not { } target
            || PathOf(target).FirstOrDefault() is not ((ILocalSymbol or IParameterSymbol) and var variable)
            || IsDeclaredIn(variable, function)
        )
        {
            return false;
        }

        if (write is IInvocationOperation or IMethodReferenceOperation || SymbolOf(target) is null)
        {
            bool dependsOnEarlierRun =
                write is IInvocationOperation { TargetMethod.Name: not ("Clear" or "Sort") }
                || OutsideObjects.Accumulates(write);
            return dependsOnEarlierRun && !OutsideObjects.IsReplacedBefore(target, function);
        }

        // In `id ??= await store.NextIdAsync(…)`, each run is meant to use the value of the first.
        if (
            write is ICoalesceAssignmentOperation once
            && write.Statement().Parent?.Parent == function
            && write.Parent is IExpressionStatementOperation { Parent: IBlockOperation }
            && !once.Value.DescendantsAndSelf().Any(part => DependsOnRun(part, function))
        )
        {
            return false;
        }

        IEnumerable<IOperation> reads = function
            .Descendants()
            .Where(use => AreSame(SymbolOf(use), variable) && !IsSetBy(use.Parent!, use));
        IEnumerable<IOperation> exits = function
            .PartsOfBody()
            .Where(exit => exit is IReturnOperation && !Sets(exit, variable));
        return !reads.Concat(exits).All(place => IsSetBefore(place, variable, function));
    }

    private static bool DependsOnRun(IOperation part, IOperation function) =>
        StoreApi.IsQuery(part.Type)
        || (part is IInvocationOperation call && StoreApi.IsReadOfKey(call))
        || (SymbolOf(part) is { } variable && IsDeclaredIn(variable, function));

    private static bool IsSetBy(IOperation write, IOperation use) =>
        write is ISimpleAssignmentOperation or IArgumentOperation { Parameter.RefKind: RefKind.Out }
            ? TargetOf(write) == use
            : TargetOf(use) == use;

    /// <summary>Returns whether each path from the start of a function to a place gives a variable a new value.</summary>
    private static bool IsSetBefore(IOperation place, ISymbol variable, IOperation function) =>
        place
            .Ancestors()
            .TakeWhile(one => one != function)
            .Prepend(place)
            .SelectMany(part =>
                part.Parent!.ChildOperations.TakeWhile(one => one != part).Take(CountOfCertain(part.Parent))
            )
            .Any(earlier => Sets(earlier, variable));

    /// <summary>Returns whether an operation that ends normally has given a variable a new value.</summary>
    private static bool Sets(IOperation code, ISymbol variable) =>
        code switch
        {
            _ when AreSame(SymbolOf(code), variable) => false,
            _ when code.ChildOperations.Any(use => AreSame(SymbolOf(use), variable) && IsSetBy(code, use)) => true,
            IConditionalOperation { WhenFalse: { } other } choice
                when SetsOrLeaves(choice.WhenTrue, variable) && SetsOrLeaves(other, variable) => true,
            ITryOperation attempt => attempt
                .Catches.Select(one => one.Handler)
                .Append(attempt.Body)
                .All(block => SetsOrLeaves(block, variable)),
            IInvocationOperation call when OutsideObjects.FunctionOfUpdate(call) is { } update => update
                .PartsOfBody()
                .OfType<IReturnOperation>()
                .All(exit => Sets(exit, variable) || IsSetBefore(exit, variable, update)),
            _ => code.ChildOperations.Take(CountOfCertain(code)).Any(part => Sets(part, variable)),
        };

    private static bool SetsOrLeaves(IOperation branch, ISymbol variable) =>
        Sets(branch, variable) || LaterCode.AlwaysJumps(branch);

    /// <summary>Returns how many of the first parts of an operation always run.</summary>
    private static int CountOfCertain(IOperation whole) =>
        whole switch
        {
            IAnonymousFunctionOperation or ILocalFunctionOperation or ITryOperation => 0,
            IWhileLoopOperation { ConditionIsTop: false } => 0,
            IConditionalOperation
            or ILoopOperation
            or ISwitchOperation
            or ISwitchExpressionOperation
            or IConditionalAccessOperation
            or ICoalesceOperation
            or IBinaryOperation
            {
                OperatorKind: BinaryOperatorKind.ConditionalAnd or BinaryOperatorKind.ConditionalOr
            } => 1,
            _ => int.MaxValue,
        };
}
