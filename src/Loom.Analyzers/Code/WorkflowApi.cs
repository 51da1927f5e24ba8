using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Code;

/// <summary>Recognizes the types and calls of Loom and of .NET by their names.</summary>
internal static class WorkflowApi
{
    public const string Context = "Loom.Jobs.WorkflowContext";

    /// <summary>The methods of the job during which it may leave its worker.</summary>
    public static readonly string[] DurableCalls =
    [
        "StepAsync",
        "DelayAsync",
        "WaitForSignalAsync",
        "WaitUntilAsync",
        "CallChildAsync",
        "RaceAsync",
        "FanOutAsync",
        "CleanUpAsync",
        "ContinueAsNewAsync",
    ];

    /// <summary>Returns the namespace and the name of a type, without its type arguments.</summary>
    public static string NameOf(ITypeSymbol? type) => type is null ? "" : $"{type.ContainingNamespace}.{type.Name}";

    public static bool IsContext(ITypeSymbol? type) => type?.Name == "WorkflowContext" && NameOf(type) == Context;

    public static bool IsOfDotNet(ITypeSymbol? type) => NameOf(type).StartsWith("System.", StringComparison.Ordinal);

    public static bool IsWorkflowClass(ITypeSymbol type) =>
        type.AllInterfaces.Any(one => NameOf(one) == "Loom.Jobs.IWorkflow");

    public static bool TakesJob(IMethodSymbol? function) =>
        function?.Parameters.Any(one => IsContext(one.Type)) == true;

    public static bool IsDurableCall(IOperation? operation) => IsJobCall(operation, DurableCalls);

    /// <summary>Returns whether an operation calls one of these methods of <c>WorkflowContext</c>.</summary>
    public static bool IsJobCall(IOperation? operation, params string[] names) =>
        operation is IInvocationOperation { TargetMethod: var method }
        && IsContext(method.ContainingType)
        && names.Contains(method.Name);

    /// <summary>Returns whether an operation calls one of these methods of <c>Task</c>.</summary>
    public static bool IsTaskCall(IOperation? operation, params string[] names) =>
        operation is IInvocationOperation { TargetMethod: var method }
        && names.Contains(method.Name)
        && IsTask(method.ContainingType);

    public static bool IsTask(ITypeSymbol? type) =>
        NameOf(type) is "System.Threading.Tasks.Task" or "System.Threading.Tasks.ValueTask";

    public static bool IsCollection(ITypeSymbol? type) =>
        type is { SpecialType: not SpecialType.System_String }
        && type.AllInterfaces.Any(one => one.SpecialType == SpecialType.System_Collections_IEnumerable);

    public static bool IsAwaitable(ITypeSymbol? type) =>
        IsTask(type) || NameOf(type) == "System.Collections.Generic.IAsyncEnumerable";
}
