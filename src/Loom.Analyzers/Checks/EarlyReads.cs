using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a read of a handler's state that misses signals, because a handler runs only while the workflow waits: any read
/// before the first wait, and the test of a flag right after a step.
/// </summary>
internal sealed class EarlyReads(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        IEnumerable<Diagnostic> findings =
            from state in HandlerState.Of(operation, code)
            from use in BeforeFirstWait(state).Concat(TestsAfterSteps(state))
            where !LeadsToWait(use, state)
            select Rules.EarlyRead.At(use, state.Name);
        return findings.Take(1);
    }

    /// <summary>Returns whether other code gets the object itself, and so sees its later changes.</summary>
    private static bool IsHandedOn(IOperation value) =>
        value.Type is { IsReferenceType: true, SpecialType: not SpecialType.System_String }
        && value.Consumer() switch
        {
            IArgumentOperation { Parameter.ContainingType: var type } => !IsContext(type) && !IsOfDotNet(type),
            IInvocationOperation call => IsAwaitable(call.Type),
            var other => other is IReturnOperation or IVariableInitializerOperation or IAssignmentOperation,
        };

    /// <summary>Returns whether a read asks if a signal has come, as <c>stop</c> and <c>approval is null</c> do.</summary>
    private static bool IsTestOfFlag(IOperation value) =>
        value.Type?.SpecialType == SpecialType.System_Boolean
        || value.Consumer() switch
        {
            IIsPatternOperation test => test.Pattern.DescendantsAndSelf().Any(IsNull),
            IBinaryOperation comparison => comparison.ChildOperations.Any(IsNull),
            _ => false,
        };

    private static bool IsNull(IOperation value) => value.Unwrapped().ConstantValue is { HasValue: true, Value: null };

    /// <summary>Returns whether a place is reached only if a <c>WaitUntilAsync</c> has timed out.</summary>
    private static bool FollowsTimeout(IOperation place, IOperation wait) =>
        wait.Parent?.Parent switch
        {
            IConditionalOperation choice => !choice.WhenTrue.Contains(place),
            IUnaryOperation { Parent: IConditionalOperation choice } => choice.WhenTrue.Contains(place),
            IUnaryOperation { Parent: ILoopOperation loop } => loop.Body.Contains(place),
            _ => false,
        };

    private IEnumerable<IOperation> BeforeFirstWait(HandlerState state) =>
        state
            .Registration.Following()
            .TakeWhile(one => !code.MayRunHandlers(one))
            .SelectMany(one => code.WithStepFunction(one))
            .Where(use => Reads(use, state.Path) && !IsHandedOn(WithMembers(use)));

    private IEnumerable<IOperation> TestsAfterSteps(HandlerState state) =>
        from use in state.Registration.Following()
        where Reads(use, state.Path) && !state.Collects && IsTestOfFlag(WithMembers(use))
        where HandlerState.IsListening(state.Registration, use)
        where RepeatsWithoutWait(use) || (FollowsStep(use) && !HasItsAnswer(use, state) && !IsCarriedOver(use))
        select use;

    private bool FollowsStep(IOperation use) =>
        use.Preceding().OfType<IAwaitOperation>().FirstOrDefault() is { } last && code.AwaitsOnlyWork(last);

    private bool RepeatsWithoutWait(IOperation use) =>
        use.Loops().LastOrDefault() is (IWhileLoopOperation or IForLoopOperation) and var loop
        && loop.PartsInFunction().Any(code.AwaitsOnlyWork)
        && !loop.PartsInFunction().Any(code.MayRunHandlers);

    /// <summary>Returns whether the workflow has waited for the state, and now only looks at what it has got.</summary>
    private bool HasItsAnswer(IOperation use, HandlerState state) =>
        use.Preceding().FirstOrDefault(one => code.WaitsFor(one, state)) is { } wait && !FollowsTimeout(use, wait);

    /// <summary>Returns whether the workflow continues as new next, so that its next run gets the unread signals.</summary>
    private bool IsCarriedOver(IOperation use) => IsJobCall(CallsAfter(use).FirstOrDefault(), "ContinueAsNewAsync");

    /// <summary>Returns whether the workflow waits and looks again, so that its first look does no harm.</summary>
    private bool LeadsToWait(IOperation read, HandlerState state)
    {
        IOperation? next = CallsAfter(read).FirstOrDefault(one => !IsJobCall(one, "ContinueAsNewAsync", "RaceAsync"));
        return (next is not null && code.WaitsFor(next, state))
            || read.Loops()
                .Any(loop => code.Reach(loop).Any(one => Waits.IsWait(one) && (one == next || state.Collects)));
    }

    private IEnumerable<IOperation> CallsAfter(IOperation read) =>
        read.Following().OfType<IInvocationOperation>().SelectMany(call => code.Reach(call)).Where(IsDurableCall);
}
