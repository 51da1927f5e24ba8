using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Code;

/// <summary>Estimates from the shape of a function what runs before and after an operation.</summary>
internal static class RunOrder
{
    /// <summary>Returns the operations of a function that may run before this one, the latest first.</summary>
    public static IEnumerable<IOperation> Preceding(this IOperation operation) =>
        operation.AncestorsInFunction().Prepend(operation).SelectMany(EarlierSiblingsOf).SelectMany(Backwards);

    /// <summary>Returns the operations of a block that may run before its end is reached, the latest first.</summary>
    public static IEnumerable<IOperation> PrecedingEnd(this IBlockOperation block) => Backwards(block);

    /// <summary>Returns the operations of a function that end further down than this one, the nearest first.</summary>
    public static IEnumerable<IOperation> Following(this IOperation operation) =>
        operation
            .Function()
            .ChildOperations.SelectMany(OperationTree.PartsInFunction)
            .Where(one => one.EndsAfter(operation))
            .OrderBy(one => one.Syntax.Span.End);

    /// <summary>Returns whether the use of a variable may see what a call has left in it.</summary>
    public static bool MayFollow(this IOperation use, IOperation call) =>
        use.Root() != call.Root()
        || use.EndsAfter(call)
        || !call.Function().Contains(use)
        || call.Loops()
            .Any(loop =>
                loop.Contains(use)
                && SymbolOf(use) is { } variable
                && !IsDeclaredIn(variable, loop is IForLoopOperation ? loop.Body : loop)
            );

    private static IEnumerable<IOperation> EarlierSiblingsOf(IOperation part) =>
        part.Parent switch
        {
            null => [],
            IConditionalOperation choice when part != choice.Condition => [choice.Condition],
            ISwitchOperation choice when part != choice.Value => [choice.Value],
            ILoopOperation loop when part == loop.Body => [loop],
            var parent => parent.ChildOperations.TakeWhile(one => one != part).Reverse(),
        };

    private static IEnumerable<IOperation> Backwards(IOperation operation)
    {
        if (
            operation.IsFunction()
            || (operation.Parent is IConditionalOperation or ICatchClauseOperation && Leaves(operation))
        )
        {
            return [];
        }

        // A loop tests its condition once more after each round.
        IOperation? test = (operation as IWhileLoopOperation)?.Condition ?? (operation as IForLoopOperation)?.Condition;
        return Enumerable
            .Reverse(operation.ChildOperations)
            .OrderByDescending(one => one == test)
            .SelectMany(Backwards)
            .Prepend(operation);
    }

    private static bool Leaves(IOperation? statement) =>
        statement switch
        {
            IBlockOperation block => Leaves(block.Operations.LastOrDefault()),
            IExpressionStatementOperation { Operation: IAwaitOperation wait } => IsJobCall(
                wait.Operation,
                "ContinueAsNewAsync"
            ),
            _ => statement
                is IReturnOperation
                    or IThrowOperation
                    or IBranchOperation { BranchKind: BranchKind.Continue },
        };
}
