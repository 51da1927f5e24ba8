using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Code;

/// <summary>A variable of the workflow, or a member of one, in which a handler keeps what a signal has said.</summary>
internal sealed class HandlerState(IOperation registration, IOperation write, List<ISymbol> path)
{
    /// <summary>The call of <c>OnSignal</c>.</summary>
    public IOperation Registration => registration;

    /// <summary>The block of the handler that changes the variable.</summary>
    public IOperation? Block =>
        write.Ancestors().FirstOrDefault(one => one is IBlockOperation or ISwitchCaseOperation or IArgumentOperation);

    public List<ISymbol> Path => path;

    public string Name => string.Join(".", path.Select(one => one.Name));

    /// <summary>Whether the handler collects its signals, as in a list, and does not overwrite the last one.</summary>
    public bool Collects =>
        TargetOf(write) is { } target
        && (
            write is IInvocationOperation or IMethodReferenceOperation
            || target is IPropertyReferenceOperation { Property.IsIndexer: true }
        );

    /// <summary>Returns what the handler of a call of <c>OnSignal</c> changes. Other operations have nothing.</summary>
    public static IEnumerable<HandlerState> Of(IOperation operation, WorkflowCode code)
    {
        if (
            !IsJobCall(operation, "OnSignal")
            || OriginOf(((IInvocationOperation)operation).Argument("handler")) is not { } handler
        )
        {
            return [];
        }

        ISymbol? owner = operation.Root().Method()?.ContainingType;
        return from change in code.Reach(handler)
            from changed in code.Source.PathsChangedBy(change)
            where changed.Count > 0 && !changed[0].IsStatic && AreSame(changed[0].ContainingType, owner)
            where change == handler || !IsDeclaredIn(changed[0], change.Function())
            select new HandlerState(operation, change, changed);
    }

    /// <summary>Returns whether a handler may still get signals at a place, because it is not disposed of.</summary>
    public static bool IsListening(IOperation onSignal, IOperation place)
    {
        IOperation? scope = onSignal.Statement() switch
        {
            IUsingOperation block => block,
            IUsingDeclarationOperation line => line.Parent,
            _ => null,
        };
        bool isDisposed = place
            .Preceding()
            .Any(one =>
                one is IInvocationOperation { TargetMethod.Name: "Dispose" } call
                && OriginOf(call.Instance) == onSignal
                && place.EndsAfter(call)
                && call.Parent?.Parent?.Contains(place) == true
            );
        return !isDisposed && (scope is null || scope.Root() != place.Root() || scope.Contains(place));
    }
}
