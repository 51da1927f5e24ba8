using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a read of a handler's state before the first await, which delivers the signals that have come earlier.
/// </summary>
internal sealed class EarlyReads(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        IEnumerable<Diagnostic> findings =
            from state in HandlerState.Of(operation, code)
            from use in operation.Following().TakeWhile(one => one is not IAwaitOperation)
            where Reads(use, state.Path) && !IsHandedOn(WithMembers(use)) && !LeadsToWait(use, state)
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

    /// <summary>Returns whether the workflow waits and looks again, so that its first look does no harm.</summary>
    private bool LeadsToWait(IOperation read, HandlerState state)
    {
        IOperation? next = read.Following()
            .OfType<IInvocationOperation>()
            .SelectMany(call => code.Reach(call))
            .FirstOrDefault(one => IsDurableCall(one) && !IsJobCall(one, "ContinueAsNewAsync", "RaceAsync"));
        return (next is not null && WaitsFor(next, state))
            || read.Loops().Any(loop => code.Reach(loop).Any(one => IsWait(one) && (one == next || state.Collects)));
    }

    private static bool IsWait(IOperation call) =>
        IsJobCall(call, "WaitUntilAsync", "DelayAsync", "WaitForSignalAsync");

    private bool WaitsFor(IOperation call, HandlerState state) =>
        IsJobCall(call, "WaitUntilAsync") && code.Reach(call).Any(one => Reads(one, state.Path));
}
