using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds the operations of a function that may run after a given one. It follows branches, loops, jumps and exceptions,
/// and assumes that each condition may be true or false.
/// </summary>
internal sealed class LaterCode
{
    private readonly HashSet<IOperation> reached = [];
    private readonly HashSet<IOperation> left = [];

    /// <summary>Returns what may run after an operation has ended normally. For a <c>return</c>, that is what it skips.</summary>
    public static HashSet<IOperation> After(IOperation operation)
    {
        LaterCode code = new();
        code.Leave(operation);
        return code.reached;
    }

    /// <summary>Returns whether a statement always jumps, so that the next one does not run.</summary>
    public static bool AlwaysJumps(IOperation? statement) =>
        statement switch
        {
            IBlockOperation block => block.Operations.Any(AlwaysJumps),
            IConditionalOperation choice => AlwaysJumps(choice.WhenTrue) && AlwaysJumps(choice.WhenFalse),
            IUsingOperation scope => AlwaysJumps(scope.Body),
            ILockOperation scope => AlwaysJumps(scope.Body),
            ITryOperation attempt => AlwaysJumps(attempt.Body) && attempt.Catches.All(one => AlwaysJumps(one.Handler)),
            _ => statement is IReturnOperation { Kind: OperationKind.Return } or IThrowOperation or IBranchOperation,
        };

    /// <summary>Returns whether an operation is likely to throw an exception that the application catches.</summary>
    public static bool MayThrow(IOperation operation) =>
        operation is IThrowOperation
        || (
            operation is IInvocationOperation call
            && (!StoreApi.IsWrite(call) || call.TargetMethod.Name == "UpdateAsync")
        );

    private void Leave(IOperation part)
    {
        if (!left.Add(part) || part.Parent is not { } parent || parent.IsFunction())
        {
            return;
        }

        switch (parent)
        {
            case IReturnOperation { Kind: OperationKind.Return }:
                return;
            case IThrowOperation:
                EnterCatches(parent);
                return;
            case ILoopOperation loop:
                Repeat(loop);
                return;
            case IConditionalOperation choice when part != choice.Condition:
            case ISwitchOperation or ISwitchExpressionOperation when part != parent.ChildOperations.First():
            case ITryOperation:
                Leave(parent);
                return;
        }

        foreach (IOperation next in parent.ChildOperations.SkipWhile(one => one != part).Skip(1))
        {
            Enter(next);
            if (parent is IBlockOperation or ISwitchCaseOperation && AlwaysJumps(next))
            {
                return;
            }
        }

        reached.Add(parent);
        if (MayThrow(parent))
        {
            EnterCatches(parent);
        }

        if (!AlwaysJumps(parent) || parent is IBlockOperation)
        {
            Leave(parent);
        }
    }

    private void Repeat(ILoopOperation loop)
    {
        foreach (IOperation part in loop.ChildOperations)
        {
            if (part != (loop as IForEachLoopOperation)?.Collection)
            {
                Enter(part);
            }
        }

        Leave(loop);
    }

    private void Enter(IOperation code)
    {
        foreach (IOperation part in code.PartsInFunction().Where(reached.Add))
        {
            if (MayThrow(part))
            {
                EnterCatches(part);
            }
            else if (part is IBranchOperation jump && jump.GetCorrespondingOperation() is { } target)
            {
                Leave(jump.BranchKind == BranchKind.Continue && target is ILoopOperation loop ? loop.Body : target);
            }
        }
    }

    private void EnterCatches(IOperation source)
    {
        IEnumerable<ICatchClauseOperation> clauses = source
            .AncestorsInFunction()
            .OfType<ITryOperation>()
            .Where(attempt => attempt.Body.Contains(source))
            .SelectMany(attempt => attempt.Catches);
        foreach (ICatchClauseOperation clause in clauses)
        {
            Enter(clause);
            if (!AlwaysJumps(clause.Handler))
            {
                Leave(clause);
            }
        }
    }
}
