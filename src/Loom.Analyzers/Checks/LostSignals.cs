using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a workflow that drops the state of a handler unseen, by returning, continuing as new or clearing a list. A
/// handler runs during each wait, and the signals that it takes are not delivered again.
/// </summary>
internal sealed class LostSignals(WorkflowCode code)
{
    private const string ContinueAdvice =
        "Pass it on in the new payload, or check it after the last wait and continue as new only if nothing is left to do";
    private const string ClearAdvice = "Copy it and clear it before the wait, and work on the copy";
    private const string ReturnAdvice =
        "Handle what it holds before the workflow returns, or dispose of the handler before that wait, so that later signals stay unread";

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
        else if (IsJobCall(operation, "OnSignal") && WorkflowCode.IsStart(operation.Function()))
        {
            foreach (HandlerState state in HandlerState.Of(operation, code).Where(HoldsWork))
            {
                if (WaitBeforeReturn(state) is { } wait)
                {
                    yield return Rules.LostSignal.At(wait, state.Name, ReturnAdvice);
                }
            }
        }
    }

    /// <summary>Returns whether the workflow handles the items of a list, and does not only count them as votes.</summary>
    private bool HoldsWork(HandlerState state) =>
        state.Collects
        && code.Source.UsesOf(state.Path[0])
            .Exists(use =>
                Reads(use, state.Path)
                && WithMembers(use).Parent is not IPropertyReferenceOperation { Property.Name: "Count" }
                && !code.RunsOnlyIn(use, FunctionRole.Condition, FunctionRole.SignalHandler)
            );

    /// <summary>Returns a wait after which the workflow returns without a look at the state, or null if none is.</summary>
    private IOperation? WaitBeforeReturn(HandlerState state)
    {
        if (state.Registration.Function().ChildOperations.FirstOrDefault() is not IBlockOperation body)
        {
            return null;
        }

        IEnumerable<IEnumerable<IOperation>> ways = body.PartsInFunction()
            .Where(one => one is IReturnOperation { IsImplicit: false })
            .Select(exit => exit.Preceding())
            .Append(SkippedUndos.RunsToItsEnd(body) ? body.PrecedingEnd() : []);
        return ways.Select(earlier => LastEventOf(state, earlier))
            .OfType<IAwaitOperation>()
            .FirstOrDefault(wait =>
                !IsJobCall(wait.Operation, "ContinueAsNewAsync")
                && !SeesAtItsEnd(wait.Operation, state)
                && wait.EndsAfter(state.Registration)
                && HandlerState.IsListening(state.Registration, wait)
            );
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

    /// <summary>Returns whether nothing reads the state between the last wait and the end of an operation.</summary>
    private bool IsUnseen(HandlerState state, IOperation place, HashSet<IOperation> visited)
    {
        if (!visited.Add(place) || place.ChildOperations.Any(one => Sees(one, state)))
        {
            return false;
        }

        return LastEventOf(state, place.Preceding()) switch
        {
            null => code.CallersOf(place.Function()).Exists(caller => IsUnseen(state, caller, visited)),
            IAwaitOperation wait => !SeesAtItsEnd(wait.Operation, state),
            _ => false,
        };
    }

    /// <summary>
    /// Returns the latest of these operations that is a wait, a look at the state, or the handler's start.
    /// </summary>
    private IOperation? LastEventOf(HandlerState state, IEnumerable<IOperation> earlier) =>
        earlier
            .Where(one => !IsWaitForNextItem(one.Statement(), state))
            .FirstOrDefault(one =>
                code.MayRunHandlers(one)
                || one == state.Registration
                || ((one is IInvocationOperation || SymbolOf(one) is not null) && Sees(one, state))
            );

    /// <summary>
    /// Returns whether a statement waits for the next item of a queue. That wait lets only one signal in, but it does not
    /// notice that an earlier wait has let several in.
    /// </summary>
    private bool IsWaitForNextItem(IOperation statement, HandlerState state) =>
        statement is IExpressionStatementOperation { Operation: IAwaitOperation wait }
        && code.WaitsFor(wait.Operation, state)
        && code.Source.UsesOf(state.Path[0]).Exists(TakesOneItem);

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
        return code.Reach(part)
            .SelectMany(code.WithStepFunction)
            .Any(use => !TakesOneItem(use) && aliases.Append(state.Path).Any(path => Reads(use, path)));
    }

    private static bool TakesOneItem(IOperation use) =>
        use.Parent is IInvocationOperation { TargetMethod.Name: "Dequeue" or "Pop" };
}
