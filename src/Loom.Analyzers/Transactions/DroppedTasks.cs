using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;
using static Loom.Analyzers.Transactions.StoreApi;
using static Loom.Analyzers.Transactions.TransactionRules;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds the tasks that the function of a transaction starts and does not await. The commit would not wait for them, and
/// could apply half of the writes.
/// </summary>
internal sealed class DroppedTasks(ProjectSource source, TransactionCode code)
{
    private const string ReturnTask = "Make it return Task, and await it";

    private readonly TaskFlow flow = new(source);

    public IEnumerable<Diagnostic> Check(IOperation function)
    {
        IOperation? reported = null;
        foreach (IOperation part in function.DescendantsAndSelf())
        {
            // In Task.Run(() => DebitAsync(t)), the await is missing only once.
            if (
                reported?.Contains(part) != true
                && (Find(part, function) ?? FindInHelpers(part, function)) is { } finding
            )
            {
                reported = part as IInvocationOperation;
                yield return finding;
            }
        }
    }

    /// <summary>
    /// Checks the helpers of a call that get no transaction, and write through <c>LoomTransaction.Current</c>. Other callers
    /// may use such a helper outside of any transaction, so the error is at this call, and only for a task that writes.
    /// </summary>
    private Diagnostic? FindInHelpers(IOperation part, IOperation function)
    {
        if (part is not IInvocationOperation call || GetsTransaction(call.TargetMethod))
        {
            return null;
        }

        IInvocationOperation? dropped = code.Reach(call)
            .Where(inner =>
                inner.Root() != function.Root() && !inner.Ancestors().Any(one => GetsTransaction(one.Method()))
            )
            .FirstOrDefault(inner =>
                (StartsWork(inner) || StartsAsyncVoid(inner))
                && code.Writes(inner)
                && (StartsAsyncVoid(inner) || !flow.IsAwaited(inner))
            );
        return dropped is null
            ? null
            : Dropped.At(
                call,
                $"the task of {dropped.TargetMethod.Name} in {dropped.Root().Method()?.Name}",
                "Await it in that method"
            );
    }

    private static bool StartsAsyncVoid(IInvocationOperation call) =>
        IsAsyncVoid(call.TargetMethod)
        || call.Arguments.Any(one =>
            one.Value.Unwrapped() is IAnonymousFunctionOperation lambda && IsAsyncVoid(lambda.Symbol)
        );

    private Diagnostic? Find(IOperation part, IOperation function)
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
            (method.Name == "UpdateAsync" && IsTransaction(method.ContainingType)) || IsDeleteOfQuery(method);
        bool runsDelegate = IsTask(call.Type) && method.Parameters.Any(one => one.Type.TypeKind == TypeKind.Delegate);
        return !isPlannedWrite && (runsDelegate || TaskFlow.StartsTasks(call));
    }

    private static bool IsAsyncVoid(IMethodSymbol method) => method is { IsAsync: true, ReturnsVoid: true };
}
