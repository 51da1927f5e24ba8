using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds the tools of .NET for concurrency that hide from Loom what a workflow waits for, such as <c>Task.WhenAny</c>.
/// </summary>
internal sealed class TaskRules(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (RuleOf(operation) is { } rule)
        {
            // A task that comes from elsewhere may have been awaited there.
            bool isCertain =
                operation is not IPropertyReferenceOperation read || OriginOf(read.Instance) is IInvocationOperation;
            yield return rule.At(operation, isCertain, Rules.Describe(operation));
        }
    }

    /// <summary>Returns the rule that an operation breaks, or null.</summary>
    public DiagnosticDescriptor? RuleOf(IOperation operation) =>
        operation switch
        {
            IInvocationOperation call when IsTask(call.TargetMethod.ContainingType) => OfTaskMethod(call),
            IInvocationOperation call => OfOtherMethod(call),
            IPropertyReferenceOperation read when IsTask(read.Property.ContainingType) => OfTaskProperty(read),
            IPropertyReferenceOperation read
                when NameOf(read.Property.ContainingType) == "System.Threading.Tasks.TaskCompletionSource" =>
                Rules.OwnWait,
            _ => null,
        };

    private DiagnosticDescriptor? OfTaskMethod(IInvocationOperation call) =>
        call.TargetMethod.Name switch
        {
            "WhenAny" or "WaitAny" or "WhenEach" => Rules.Race,
            "ContinueWith" => Rules.HiddenFailure,
            "ConfigureAwait" when SuppressesThrowing(call) => Rules.HiddenFailure,
            "Wait" or "WaitAll" when !WasAwaited(call.Instance) => Rules.Blocking,
            "Run" when code.MayCallJob(call) => Rules.OwnFanOut,
            _ => null,
        };

    private DiagnosticDescriptor? OfOtherMethod(IInvocationOperation call) =>
        (NameOf(call.TargetMethod.ContainingType), call.TargetMethod.Name) switch
        {
            (var type, "GetResult") when type.EndsWith("Awaiter", StringComparison.Ordinal) => Rules.Blocking,
            ("System.Threading.Tasks.TaskFactory", "ContinueWhenAny") => Rules.Race,
            ("System.Threading.Tasks.TaskFactory", "ContinueWhenAll") => Rules.HiddenFailure,
            ("System.Threading.Tasks.Parallel" or "System.Threading.Tasks.TaskFactory", _) when code.MayCallJob(call) =>
                Rules.OwnFanOut,
            ("System.Threading.SemaphoreSlim", "Wait" or "WaitAsync") when IsOwn(call.Instance) => Rules.OwnFanOut,
            ("System.Threading.Channels.ChannelReader" or "System.Threading.Channels.ChannelWriter", _)
                when IsAwaitable(call.Type) && IsOwn(call.Instance) => Rules.OwnWait,
            _ => null,
        };

    private static DiagnosticDescriptor? OfTaskProperty(IPropertyReferenceOperation read) =>
        read.Property.Name switch
        {
            "Result" when !WasAwaited(read.Instance) => Rules.Blocking,
            "IsCompleted"
            or "IsCompletedSuccessfully"
            or "IsFaulted"
            or "IsCanceled"
            or "Status"
            or "Exception" when !WasAwaited(read.Instance) => Rules.Polling,
            _ => null,
        };

    private static bool SuppressesThrowing(IInvocationOperation call)
    {
        const int SuppressThrowing = 2;
        return call.Argument("options")?.ConstantValue.Value is int options && (options & SuppressThrowing) != 0;
    }

    /// <summary>
    /// Returns whether an object belongs to this run of the workflow, and is not shared with other jobs.
    /// </summary>
    private bool IsOwn(IOperation? value) =>
        PathOf(value).FirstOrDefault() is { IsStatic: false } && !code.IsService(value);

    /// <summary>
    /// Returns whether the workflow has awaited a task further up, so that it may look at its outcome. Where that was a
    /// <c>WhenAny</c>, the error for that call is enough.
    /// </summary>
    private static bool WasAwaited(IOperation? task)
    {
        if (task is null or IInvocationOperation)
        {
            return false;
        }

        List<IOperation> earlier = [.. task.Root().Descendants().Where(task.EndsAfter)];
        List<IOperation> uses = earlier.FindAll(one => AreSame(SymbolOf(one), SymbolOf(task)));
        if (
            uses.Exists(use =>
                use.Function().Contains(task) && use.AncestorsInFunction().Any(one => one is IAwaitOperation)
            )
        )
        {
            return true;
        }

        bool mayBeInList =
            OriginOf(task) is not IInvocationOperation origin
            || IsOfDotNet(origin.TargetMethod.ContainingType)
            || uses.Exists(use => use.Parent is not IPropertyReferenceOperation);
        return mayBeInList && earlier.Exists(one => IsTaskCall(one, "WhenAll", "WhenAny", "WhenEach"));
    }
}
