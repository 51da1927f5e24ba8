using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Transactions;

/// <summary>Recognizes the reads, writes and transactions of Loom by the names of its types and methods.</summary>
internal static class StoreApi
{
    public const string Transaction = "Loom.LoomTransaction";

    public static bool IsTransaction(ITypeSymbol? type) =>
        type?.Name == "LoomTransaction" && NameOf(type) == Transaction;

    public static bool TakesTransaction(IMethodSymbol? method) =>
        method?.Parameters.Any(one => IsTransaction(one.Type)) == true;

    /// <summary>Returns whether a function has a transaction as its parameter, or as that of its class's constructor.</summary>
    public static bool GetsTransaction(IMethodSymbol? method) =>
        method is not null
        && (
            TakesTransaction(method)
            || (
                method is { MethodKind: MethodKind.Ordinary, IsStatic: false }
                && method.ContainingType.InstanceConstructors.Any(TakesTransaction)
            )
        );

    /// <summary>Returns whether a symbol is declared in one of Loom's libraries.</summary>
    public static bool IsOfLoom(ISymbol? symbol) =>
        symbol?.ContainingAssembly?.Name is "Loom.Core" or "Loom.Jobs" or "Loom.EntityFrameworkCore";

    public static bool IsTransactionCall(IOperation operation, params string[] names) =>
        operation is IInvocationOperation { TargetMethod: var method }
        && names.Contains(method.Name)
        && IsTransaction(method.ContainingType);

    /// <summary>Returns whether an operation adds a write, if it runs inside a transaction's function.</summary>
    public static bool IsWrite(IOperation operation) =>
        IsTransactionCall(operation, "Put", "Insert", "Delete", "UpdateAsync")
        || (
            operation is IInvocationOperation { TargetMethod: var method }
            && (NameOf(method.ContainingType) == "Loom.Jobs.LoomTransactionJobExtensions" || IsDeleteOfQuery(method))
        );

    public static bool IsDeleteOfQuery(IMethodSymbol method) =>
        method.Name == "ExecuteDeleteAsync" && NameOf(method.ContainingType) == "Loom.LoomQuery";

    /// <summary>Returns whether a call stores its argument <c>value</c>, whatever the key holds at that time.</summary>
    public static bool IsPut(IInvocationOperation call) =>
        call.TargetMethod.Name is "Put" or "PutAsync"
        && IsOfLoom(call.TargetMethod)
        && call.TargetMethod.OriginalDefinition.Parameters.Any(one =>
            one is { Name: "value", Type.TypeKind: TypeKind.TypeParameter }
        );

    /// <summary>Returns whether a call returns the record of its argument <c>key</c>.</summary>
    public static bool IsReadOfKey(IInvocationOperation call) =>
        call.TargetMethod.Name is "Get" or "GetAsync" or "GetRecord" or "GetRecordAsync" or "UpdateAsync"
        && call.TargetMethod.ContainingAssembly?.Name == "Loom.Core"
        && call.Argument("key") is not null;

    /// <summary>Returns whether an expression is a map, or a query of one.</summary>
    public static bool IsQuery(ITypeSymbol? type) =>
        type is not null && (NameOf(type) == "Loom.LoomQuery" || IsQuery(type.BaseType));

    /// <summary>Returns whether an expression is a map itself, and not a query of one.</summary>
    public static bool IsMap(ITypeSymbol? type) =>
        type is not null && (NameOf(type) == "Loom.LoomMap" || IsMap(type.BaseType));

    /// <summary>Returns the map that a read or a put of one key names, or null for a plain key.</summary>
    public static IOperation? MapOf(IInvocationOperation call) =>
        IsMap(call.Instance?.Type) ? call.Instance : call.Argument("map");

    /// <summary>Returns the innermost lambda or local function around an operation that gets a transaction, or null.</summary>
    public static IOperation? TransactionFunctionOf(IOperation operation) =>
        operation.Ancestors().FirstOrDefault(one => one.IsFunction() && TakesTransaction(one.Method()));

    /// <summary>Returns whether a function is passed to a call that rejects a rollback, such as a job's <c>CompleteAsync</c>.</summary>
    public static bool CannotRollBack(IOperation? function) =>
        function?.PassedTo()?.TargetMethod is { Name: not "CommitAsync" } method && IsOfLoom(method);
}
