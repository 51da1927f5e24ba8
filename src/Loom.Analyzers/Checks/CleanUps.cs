using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds clean-up that a cancel would refuse or interrupt, because it is not inside <c>CleanUpAsync</c>.
/// </summary>
internal sealed class CleanUps(WorkflowCode code)
{
    private const string FallbackAdvice =
        " If it is a retry or a fallback, which a cancel should stop, catch only StepFailedException instead.";
    private const string CancelAdvice =
        " This catch does not run when a cancel interrupts its try. If the clean-up is due then too, also catch JobCanceledException, or use undo: on the step.";

    /// <summary>Reports the first such call of a block, because one fix covers them all.</summary>
    public IEnumerable<Diagnostic> Check(IOperation block)
    {
        if (ExposedCallsOf(block).FirstOrDefault() is not { } call || code.RunsOnlyIn(call, FunctionRole.CleanUp))
        {
            yield break;
        }

        bool goesOn = block is ICatchClauseOperation && !LeadsToThrow(call, block);
        bool isCertain =
            block is not IConditionalOperation
            && code.Reach(call, IsProtected).Any(IsDurableCall)
            && (!goesOn || CancelCatches.GetsCancel((ICatchClauseOperation)block) == CancelCatches.Answer.Yes);
        string cancelAdvice = MissesCancel(block) ? CancelAdvice : "";
        string bugAdvice = CancelCatches.GetsBugs(block) ? $" This block also catches {CatchRules.BugAdvice}" : "";
        string advice = bugAdvice + (goesOn ? FallbackAdvice : cancelAdvice);
        yield return Rules.CleanUp.At(call, isCertain, call.TargetMethod.Name, advice);
    }

    /// <summary>Returns the calls of a block that need a clean-up around them. Most blocks have none.</summary>
    public IEnumerable<IInvocationOperation> ExposedCallsOf(IOperation block) =>
        block switch
        {
            ICatchClauseOperation clause => CallsIn(clause.Handler)
                .Where(call => RunsAfterCancel(clause) || LeadsToThrow(call, clause)),
            { Parent: ITryOperation attempt } when attempt.Finally == block => CallsIn(block),
            IConditionalOperation choice when AsksForFailure(choice.Condition) => CallsIn(choice)
                .Where(call => LeadsToThrow(call, choice)),
            IMethodBodyOperation when IsDispose(block.Method()) => CallsIn(block),
            IAnonymousFunctionOperation lambda when IsCalledByDispose(lambda) => CallsIn(lambda.Body),
            _ => [],
        };

    /// <summary>
    /// Returns whether a block throws after a call, with no other way out, so that the call is no fallback.
    /// </summary>
    public static bool LeadsToThrow(IOperation call, IOperation block)
    {
        IOperation? exit = call.StatementsAfter()
            .Prepend(call.Statement())
            .TakeWhile(block.Contains)
            .FirstOrDefault(one => IsThrow(one) || one.PartsInFunction().Any(part => Leaves(part, block)));
        return IsThrow(exit);
    }

    private static bool MissesCancel(IOperation block) =>
        block is ICatchClauseOperation { Parent: ITryOperation attempt }
        && attempt.Catches.All(one => CancelCatches.GetsCancel(one) == CancelCatches.Answer.No);

    private static bool IsThrow(IOperation? statement) =>
        statement
            is IThrowOperation
                or IExpressionStatementOperation
                {
                    Operation: IInvocationOperation
                    {
                        TargetMethod: { Name: "Throw", ContainingType.Name: "ExceptionDispatchInfo" }
                    }
                };

    private static bool Leaves(IOperation part, IOperation block) =>
        part is IReturnOperation
        || (
            part is IBranchOperation jump && !(jump.GetCorrespondingOperation() is { } target && block.Contains(target))
        );

    /// <summary>Returns whether a condition reads a variable in which a catch block has noted a failure.</summary>
    private bool AsksForFailure(IOperation condition) =>
        !condition.Ancestors().Any(one => one is ICatchClauseOperation)
        && condition
            .DescendantsAndSelf()
            .OfType<ILocalReferenceOperation>()
            .SelectMany(one => code.Source.ValuesOf(one.Local))
            .Any(value => value.Ancestors().Any(one => one is ICatchClauseOperation));

    private bool RunsAfterCancel(ICatchClauseOperation clause) =>
        CancelCatches.GetsCancel(clause) != CancelCatches.Answer.No
        && ((ITryOperation)clause.Parent!)
            .Body.PartsInFunction()
            .Any(one => one is IAwaitOperation || (one is IInvocationOperation && code.MayCallJob(one)));

    private IEnumerable<IInvocationOperation> CallsIn(IOperation block) =>
        block
            .PartsInFunction()
            .OfType<IInvocationOperation>()
            .Where(call =>
                TargetOf(call) is null
                && code.Reach(call, IsProtected).Any(one => IsRefused(one) || code.IsOpaqueCall(one))
            );

    private static bool IsRefused(IOperation call) => IsDurableCall(call) && !IsJobCall(call, "ContinueAsNewAsync");

    // A dispose gets its own finding, at its step.
    private bool IsProtected(IOperation part) =>
        IsJobCall(part, "CleanUpAsync")
        || (
            part is IAnonymousFunctionOperation or IMethodReferenceOperation
            && code.RoleOf(part) == FunctionRole.CleanUp
        )
        || (part is IInvocationOperation call && IsDispose(call.TargetMethod) && code.HoldsJob(call.Instance?.Type));

    private static bool IsDispose(IMethodSymbol? method) =>
        method?.Name is "DisposeAsync" or "System.IAsyncDisposable.DisposeAsync";

    /// <summary>
    /// Recognizes <c>await using Deferred release = new(() => …)</c>, unless that class makes the clean-up.
    /// </summary>
    private bool IsCalledByDispose(IAnonymousFunctionOperation lambda) =>
        lambda.AsArgument()?.Parent is IObjectCreationOperation { Type: { } type }
        && !code.HoldsJob(type)
        && code.Source.BodyOf(type.GetMembers().OfType<IMethodSymbol>().FirstOrDefault(IsDispose)) is { } dispose
        && code.MayCallJob(dispose);
}
