using System.Collections.Immutable;
using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers;

/// <summary>
/// Finds the tasks that the function of a transaction starts and does not await. The commit would not wait for them, and
/// could apply half of the writes. It also finds a function that forgets its only put. Of any other function, the analyzer reads only the types of the parameters.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class TransactionAnalyzer : DiagnosticAnalyzer
{
    private const string Transaction = "Loom.LoomTransaction";
    private const string ReturnTask = "Make it return Task, and await it";

    private static readonly DiagnosticDescriptor Dropped = new(
        "LOOMTXN001",
        "A transaction does not await a task",
        "Nothing awaits {0}, so the transaction could commit without its writes. {1}.",
        "Reliability",
        DiagnosticSeverity.Error,
        isEnabledByDefault: true
    );

    private static readonly DiagnosticDescriptor NotPut = new(
        "LOOMTXN002",
        "A transaction changes a record and writes nothing",
        "This may change '{0}', but the function has no write, so nothing is stored. Loom does not save changes by itself. Call t.Put after the last change.",
        "Reliability",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true
    );

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => [Dropped, NotPut];

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterOperationAction(
            AnalyzeFunction,
            OperationKind.AnonymousFunction,
            OperationKind.LocalFunction,
            OperationKind.MethodBody
        );
    }

    private static void AnalyzeFunction(OperationAnalysisContext context)
    {
        IOperation function = context.Operation;
        IMethodSymbol? method = function.IsFunction() ? function.Method() : context.ContainingSymbol as IMethodSymbol;

        // A function inside another one is checked with that.
        if (!GetsTransaction(method) || function.Ancestors().Any(IsChecked))
        {
            return;
        }

        // A helper method may leave the put to its caller, so only the function of the commit itself is checked.
        if (
            function is IAnonymousFunctionOperation { Symbol.Parameters.Length: 1 } lambda
            && IsTransaction(lambda.Symbol.Parameters[0].Type)
            && ForgottenPuts.Find(function, lambda.Symbol.Parameters[0]) is var (change, record)
        )
        {
            context.ReportDiagnostic(NotPut.At(change, record.Name));
        }

        TaskFlow flow = new(new ProjectSource(function.SemanticModel!, context.CancellationToken));
        IOperation? reported = null;
        foreach (IOperation part in function.DescendantsAndSelf())
        {
            // In Task.Run(() => DebitAsync(t)), the await is missing only once.
            if (reported?.Contains(part) != true && Check(part, function, flow) is { } finding)
            {
                reported = part as IInvocationOperation;
                context.ReportDiagnostic(finding);
            }
        }
    }

    private static Diagnostic? Check(IOperation part, IOperation function, TaskFlow flow)
    {
        if ((part.IsFunction() || part is IMethodBodyOperation) && part.Method() is { } own && IsAsyncVoid(own))
        {
            return part is IAnonymousFunctionOperation
                ? Dropped.At(
                    part,
                    "this async lambda, which returns void",
                    "In place of ForEach, use foreach and await each call. Otherwise give the lambda a type that returns Task, and await it"
                )
                : Dropped.At(part, $"the async void method {own.Name}", ReturnTask);
        }

        // A method that is checked itself has its error at its declaration.
        IMethodSymbol? used = (part as IInvocationOperation)?.TargetMethod
            ?? (part as IMethodReferenceOperation)?.Method;
        if (used is not null && IsAsyncVoid(used) && !GetsTransaction(used) && !Variables.IsDeclaredIn(used, function))
        {
            return Dropped.At(part, $"the async void method {used.Name}", ReturnTask);
        }

        // The task of StartNew ends when an async lambda reaches its first await.
        if (
            part is IAwaitOperation { Parent: IExpressionStatementOperation, Operation: IInvocationOperation outer }
            && IsTask(part.Type)
            && outer.TargetMethod.Name is "StartNew" or "ContinueWith"
        )
        {
            return Dropped.At(
                outer,
                $"the inner task of {outer.TargetMethod.Name}",
                "Call Unwrap on it, or use Task.Run"
            );
        }

        return part is IInvocationOperation call && StartsWork(call) && !flow.IsAwaited(call)
            ? Dropped.At(call, $"the task of {call.TargetMethod.Name}", "Await it before the function returns")
            : null;
    }

    /// <summary>Returns whether a call starts a task that the commit does not wait for by itself.</summary>
    private static bool StartsWork(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        bool isPlannedWrite =
            (method.Name == "UpdateAsync" && IsTransaction(method.ContainingType))
            || (method.Name == "ExecuteDeleteAsync" && NameOf(method.ContainingType) == "Loom.LoomQuery");
        bool runsDelegate = IsTask(call.Type) && method.Parameters.Any(one => one.Type.TypeKind == TypeKind.Delegate);
        return !isPlannedWrite && (runsDelegate || TaskFlow.StartsTasks(call));
    }

    private static bool IsChecked(IOperation code) =>
        (code.IsFunction() || code is IMethodBodyOperation) && GetsTransaction(code.Method());

    /// <summary>Returns whether a function has a transaction as its parameter, or as that of its class's constructor.</summary>
    private static bool GetsTransaction(IMethodSymbol? method) =>
        method is not null
        && (
            TakesTransaction(method)
            || (
                method is { MethodKind: MethodKind.Ordinary, IsStatic: false }
                && method.ContainingType.InstanceConstructors.Any(TakesTransaction)
            )
        );

    private static bool TakesTransaction(IMethodSymbol method) => method.Parameters.Any(one => IsTransaction(one.Type));

    private static bool IsTransaction(ITypeSymbol type) =>
        type.Name == "LoomTransaction" && NameOf(type) == Transaction;

    private static bool IsAsyncVoid(IMethodSymbol method) => method is { IsAsync: true, ReturnsVoid: true };
}
