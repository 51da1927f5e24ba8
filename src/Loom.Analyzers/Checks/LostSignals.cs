using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a workflow that drops the state of a handler unseen, by continuing as new or by clearing a list. A handler
/// runs during each await, and the signals that it takes are not delivered again.
/// </summary>
internal sealed class LostSignals(WorkflowCode code)
{
    private const string ContinueAdvice =
        "Pass it on in the new payload, or check it after the last await and continue as new only if nothing is left to do";
    private const string ClearAdvice = "Copy it and clear it before the await, and give the copy to the step";

    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (IsJobCall(operation, "ContinueAsNewAsync"))
        {
            List<HandlerState> all = [.. StateAt(operation)];
            List<HandlerState> seen = all.FindAll(one => !IsUnseen(one, operation, []));

            // Variables that are set together, like a flag and its reason, tell of the same signal.
            string lost = string.Join(
                "' and '",
                all.Except(seen)
                    .Where(one => one.Collects || !seen.Exists(other => other.Block == one.Block))
                    .Select(one => one.Name)
                    .Distinct()
            );
            if (lost.Length > 0)
            {
                yield return Rules.LostSignal.At(operation, lost, ContinueAdvice);
            }
        }
        else if (
            Empties(operation) && StateAt(operation).FirstOrDefault(one => IsClearedLate(one, operation)) is { } list
        )
        {
            yield return Rules.LostSignal.At(operation, list.Name, ClearAdvice);
        }
    }

    private static bool Empties(IOperation write) =>
        write is IInvocationOperation { TargetMethod.Name: "Clear" } or ISimpleAssignmentOperation
        && IsCollection(TargetOf(write)?.Type);

    // A workflow that has never used the items, as with the votes of a past round, means to drop them.
    private bool IsClearedLate(HandlerState state, IOperation clear) =>
        state.Collects
        && Overlap(PathOf(TargetOf(clear)), state.Path)
        && IsUnseen(state, clear, [])
        && clear.Preceding().Any(one => Reads(one, state.Path));

    private IEnumerable<HandlerState> StateAt(IOperation place) =>
        from site in code.CallsLeadingTo(place)
        from part in code.Reach(site.Root())
        from state in HandlerState.Of(part, code)
        where HandlerState.IsListening(part, site) && (part.Function() != site.Function() || site.EndsAfter(part))
        select state;

    /// <summary>Returns whether nothing reads the state between the last await and the end of an operation.</summary>
    private bool IsUnseen(HandlerState state, IOperation place, HashSet<IOperation> visited)
    {
        if (!visited.Add(place) || place.ChildOperations.Any(one => Sees(one, state)))
        {
            return false;
        }

        foreach (IOperation earlier in place.Preceding())
        {
            if (earlier is IAwaitOperation wait)
            {
                return !SeesAtItsEnd(wait.Operation, state);
            }

            bool mayRead = earlier is IInvocationOperation || SymbolOf(earlier) is not null;
            if (earlier == state.Registration || (mayRead && Sees(earlier, state)))
            {
                return false;
            }
        }

        return code.CallersOf(place.Function()).Exists(caller => IsUnseen(state, caller, visited));
    }

    /// <summary>Recognizes a wait for the state, and a helper that loops until its queue is empty.</summary>
    private bool SeesAtItsEnd(IOperation awaited, HandlerState state) =>
        (IsJobCall(awaited, "WaitUntilAsync") && Sees(awaited, state))
        || (
            awaited is IInvocationOperation call
            && code.Source.CalleeOf(call) is { } helper
            && helper.Descendants().Any(one => one is IWhileLoopOperation || IsJobCall(one, "WaitUntilAsync"))
            && Sees(call, state)
        );

    private bool Sees(IOperation part, HandlerState state)
    {
        // A list that was taken from the payload is passed on with that payload.
        List<List<ISymbol>> aliases = state.Collects
            ? [.. code.Source.ValuesOf(state.Path[0]).Select(PathOf).Where(path => path.Count > 0)]
            : [];
        return code.Reach(part).Any(use => aliases.Append(state.Path).Any(path => Reads(use, path)));
    }
}
