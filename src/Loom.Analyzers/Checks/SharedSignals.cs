using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a wait for a signal that runs for several items in parallel, and has no key that tells them apart. Whichever
/// branch waits first then takes the signal. A run notices that only if two of the waits happen to be open at once.
/// </summary>
internal sealed class SharedSignals(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            IsJobCall(operation, "WaitForSignalAsync")
            && ((IInvocationOperation)operation).Argument("key") is { } key
            && IsShared(operation, [.. InputsOf(key)], [])
        )
        {
            yield return Rules.SharedSignal.At(operation);
        }
    }

    /// <summary>
    /// Returns whether parallel branches reach a call with the same key. It follows the call outwards through the callers
    /// of its helper, and the variables that the key is made of through their arguments.
    /// </summary>
    private bool IsShared(IOperation site, List<ISymbol> inputs, HashSet<IOperation> path)
    {
        if (WorkflowCode.IsWholeWorkflow(site) || path.Contains(site) || inputs.Exists(MayDiffer))
        {
            return false;
        }

        if (site is IAnonymousFunctionOperation or IMethodReferenceOperation && RunsForItemsInParallel(site))
        {
            return true;
        }

        IOperation function = site.Function();
        List<ISymbol> own = inputs.FindAll(one => IsDeclaredIn(one, function));
        HashSet<IOperation> longer = [.. path, site];
        if (function is IAnonymousFunctionOperation)
        {
            return own.Count == 0 && IsShared(function, inputs, longer);
        }

        return own.TrueForAll(one => one is IParameterSymbol) && code.CallersOf(function).Exists(IsSharedBy);

        bool IsSharedBy(IOperation caller)
        {
            List<IOperation?> arguments = own.ConvertAll(one => (caller as IInvocationOperation)?.Argument(one.Name));
            return !arguments.Contains(null)
                && IsShared(
                    caller,
                    [.. inputs.Where(one => !own.Contains(one)), .. arguments.SelectMany(one => InputsOf(one!))],
                    longer
                );
        }
    }

    /// <summary>Returns the variables that a value is made of. A local that only names a value stands for that.</summary>
    private IEnumerable<ISymbol> InputsOf(IOperation value) =>
        value
            .DescendantsAndSelf()
            .Where(part => SymbolOf(part) is not null)
            .SelectMany(part =>
                part is ILocalReferenceOperation { Local: var local }
                && !IsChanged(local)
                && OriginOf(part) is { } origin
                && !origin.Contains(part)
                    ? InputsOf(origin)
                    : [SymbolOf(part)!]
            );

    // Each item may have a helper object of its own, or take the next value of a counter.
    private bool MayDiffer(ISymbol input) =>
        input is (IFieldSymbol or IPropertySymbol) and { IsStatic: false }
        || input is IParameterSymbol { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } }
        || IsChanged(input);

    private bool IsChanged(ISymbol variable) =>
        code.Source.UsesOf(variable).Exists(use => TargetOf(use.Parent!) == use);

    private bool RunsForItemsInParallel(IOperation function)
    {
        if (!RepeatedNames.IsCalledForEachItem(function) || function.PassedTo() is not { } call)
        {
            return false;
        }

        if (IsJobCall(call, "FanOutAsync"))
        {
            return call.Argument("maxConcurrency")?.ConstantValue.Value is not 1;
        }

        // A foreach starts the tasks of a query one at a time.
        IMethodSymbol? selector = (function as IMethodReferenceOperation)?.Method ?? function.Method();
        return IsTask(selector?.ReturnType)
            ? call.Consumer() is not IForEachLoopOperation
            : code.RoleOf(call) == FunctionRole.FanOutBranch;
    }
}
