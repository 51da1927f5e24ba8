using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Jobs.Analyzers;

/// <summary>Recognizes the calls of <c>WorkflowContext</c> and the functions around them.</summary>
internal static class WorkflowApi
{
    public const string Context = "Loom.Jobs.WorkflowContext";

    private static readonly HashSet<string> DurableCalls =
    [
        "StepAsync",
        "DelayAsync",
        "WaitForSignalAsync",
        "CallChildAsync",
        "ContinueAsNewAsync",
    ];

    /// <summary>Returns the namespace and the name of a type, without its type arguments.</summary>
    public static string NameOf(ITypeSymbol? type) => type is null ? "" : $"{type.ContainingNamespace}.{type.Name}";

    public static bool IsContext(ITypeSymbol? type) => NameOf(type) == Context;

    /// <summary>
    /// Returns whether an operation is a durable call: one that the job records, and during which the job may leave its
    /// worker.
    /// </summary>
    public static bool IsDurableCall(IOperation operation) =>
        operation is IInvocationOperation { TargetMethod: var method }
        && IsContext(method.ContainingType)
        && DurableCalls.Contains(method.Name);

    /// <summary>
    /// Returns whether the code makes a durable call, or passes the job to an async method that may make one.
    /// </summary>
    public static bool MayCallJob(IOperation code) =>
        code.DescendantsAndSelf()
            .Any(one =>
                IsDurableCall(one) || (one is IInvocationOperation call && IsAwaitable(call.Type) && PassesJob(call))
            );

    public static bool PassesJob(IInvocationOperation call) => call.Arguments.Any(one => IsContext(one.Value.Type));

    /// <summary>
    /// Returns the call that a lambda or a method group is passed to, or null if it is not an argument.
    /// </summary>
    public static IInvocationOperation? ReceiverOf(IOperation function)
    {
        IOperation? parent = function.Parent;
        while (parent is IDelegateCreationOperation or IConversionOperation or IConditionalOperation)
        {
            parent = parent.Parent;
        }

        return (parent as IArgumentOperation)?.Parent as IInvocationOperation;
    }

    public static bool IsAwaitable(ITypeSymbol? type) =>
        NameOf(type)
            is "System.Threading.Tasks.Task"
                or "System.Threading.Tasks.ValueTask"
                or "System.Collections.Generic.IAsyncEnumerable";

    /// <summary>
    /// Returns the variable, parameter, field or property that an expression names, or null for any other expression.
    /// </summary>
    public static ISymbol? SymbolOf(IOperation? operation) =>
        operation switch
        {
            ILocalReferenceOperation local => local.Local,
            IParameterReferenceOperation parameter => parameter.Parameter,
            IMemberReferenceOperation { Instance: null or IInstanceReferenceOperation } member => member.Member,
            IConversionOperation conversion => SymbolOf(conversion.Operand),
            _ => null,
        };
}
