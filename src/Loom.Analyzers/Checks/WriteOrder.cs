using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Works out whether a write of a variable can come between the call of a step and a run of its function.
/// </summary>
/// <remarks>
/// The write and the step may lie in different functions. So each is traced outwards to the calls that lead to it, its
/// sites, and sites in the same function are compared.
/// </remarks>
internal sealed class WriteOrder(WorkflowCode code, ISymbol variable)
{
    public enum Timing
    {
        Harmless,

        /// <summary>Another branch writes, perhaps at a harmless moment.</summary>
        Concurrent,
        Later,
    }

    public Timing Of(IOperation write, IOperation step, bool isUndo)
    {
        // "approval ??= signal" changes nothing more once the workflow has waited for that variable.
        if (
            write is ICoalesceAssignmentOperation
            && step.Root()
                .Descendants()
                .Any(one => IsJobCall(one, "WaitUntilAsync") && step.EndsAfter(one) && Mentions(one, variable))
        )
        {
            return Timing.Harmless;
        }

        List<(IOperation Site, IOperation Via)> writes = [.. SitesOf(write, write, [])];
        if (
            writes.Exists(one =>
                code.RoleOf(one.Via) == FunctionRole.SignalHandler && HandlerState.IsListening(one.Site, step)
            )
        )
        {
            // A handler runs only during a wait.
            return isUndo || code.MayWaitBeside(step) ? Timing.Later : Timing.Harmless;
        }

        IEnumerable<Timing> timings =
            from call in SitesOf(step, step, [])
            from change in writes
            where call.Site.Function() == change.Site.Function() && AreSame(OwnerAt(call.Site), OwnerAt(change.Site))
            select Compare(change, call, isUndo);
        return timings.DefaultIfEmpty().Max();
    }

    private Timing Compare((IOperation Site, IOperation Via) write, (IOperation Site, IOperation Via) step, bool isUndo)
    {
        if (CanFollow(write.Site, step.Site, isUndo ? null : JoinOf(step.Site)))
        {
            return Timing.Later;
        }

        bool areBranches =
            write.Site == step.Site
                ? write.Via != step.Via || RepeatedNames.IsCalledForEachItem(step.Via)
                : IsTask(write.Site.Type)
                    && step.Site.EndsAfter(write.Site)
                    && JoinOf(write.Site)?.EndsAfter(step.Site) == true;
        return areBranches ? Timing.Concurrent : Timing.Harmless;
    }

    /// <summary>
    /// Returns whether a write can run after a step was called, and before <paramref name="end"/> if there is one.
    /// </summary>
    private bool CanFollow(IOperation write, IOperation step, IOperation? end)
    {
        bool isInNextRound = step.Loops()
            .Intersect(write.Loops())
            .Any(loop =>
                OutlivesRound(OwnerAt(step)!, loop)
                && (end is null || !loop.Contains(end))
                && !RepeatedNames.EndsLoop(step, loop)
            );
        bool isBelow =
            write != step && (write.EndsAfter(step) || write.Contains(step)) && (end is null || end.EndsAfter(write));
        return isInNextRound || (isBelow && !ExcludeEachOther(write, step));
    }

    /// <summary>
    /// Returns the variable that holds the value at a site. For the field of a helper, that is the caller's variable
    /// for the helper, because each helper object has its own field. It is null for an object without a variable.
    /// </summary>
    private ISymbol? OwnerAt(IOperation site) =>
        variable is IFieldSymbol or IPropertySymbol
        && site is IInvocationOperation { Instance: { } helper } call
        && !IsThis(helper)
        && AreSame(call.TargetMethod.ContainingType, variable.ContainingType)
            ? SymbolOf(helper)
            : variable;

    private static bool OutlivesRound(ISymbol owner, ILoopOperation loop) =>
        !IsDeclaredIn(owner, loop is IForLoopOperation ? loop.Body : loop);

    private static bool ExcludeEachOther(IOperation write, IOperation step) =>
        step.Ancestors().First(one => one.Contains(write)) switch
        {
            IConditionalOperation choice when !choice.Condition.Contains(step) => true,
            ISwitchOperation choice when !choice.Value.Contains(step) => true,
            ITryOperation => false,
            _ => step.StatementsAfter()
                .Any(one => one is IReturnOperation or IThrowOperation && write.EndsAfter(one) && !write.Contains(one)),
        };

    /// <summary>
    /// Returns the place by which the task of a call has ended or has left its function, or null if there is none.
    /// </summary>
    private IOperation? JoinOf(IOperation call)
    {
        IEnumerable<IOperation> uses = TaskFlow.VariableOf(call) is { } task
            ? code.Source.UsesOf(task).Where(use => use.EndsAfter(call))
            : [];
        IOperation? direct = uses.Prepend(call)
            .SelectMany(use => use.AncestorsInFunction())
            .FirstOrDefault(one => one is IAwaitOperation or IReturnOperation);
        return direct ?? uses.LastOrDefault();
    }

    /// <summary>
    /// Returns an operation and the calls that lead to it, each with the function through which it does.
    /// </summary>
    private IEnumerable<(IOperation Site, IOperation Via)> SitesOf(
        IOperation site,
        IOperation via,
        HashSet<IOperation> seen
    )
    {
        if (site is IAnonymousFunctionOperation or IMethodReferenceOperation)
        {
            // When a function runs that is only stored is not known.
            return
                !WorkflowCode.IsWholeWorkflow(site)
                && site.PassedTo() is { } call
                && (!call.TargetMethod.ReturnsVoid || call.TargetMethod.Name == "ForEach")
                ? SitesOf(call, site, seen)
                : [];
        }

        // Each call of the function that declares the variable has a variable of its own.
        IOperation function = site.Function();
        if (OwnerAt(site) is not { } owner || IsDeclaredIn(owner, function) || !seen.Add(function))
        {
            return [(site, via)];
        }

        List<IOperation> callers = function is IAnonymousFunctionOperation ? [function] : code.CallersOf(function);
        return callers.SelectMany(caller => SitesOf(caller, function, seen)).Prepend((site, via));
    }
}
