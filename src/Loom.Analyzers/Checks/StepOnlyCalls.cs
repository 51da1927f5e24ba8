using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds the calls and properties that a workflow must use only in a step, such as the clock and I/O.
/// </summary>
/// <remarks>
/// Well-known members of .NET are listed by name. For all other calls, <see cref="HasEffect"/> guesses from their
/// shape. A guess can be wrong, which is why these rules are warnings and not errors.
/// </remarks>
internal sealed class StepOnlyCalls(WorkflowCode code)
{
    private readonly TaskRules tasks = new(code);

    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (RuleOf(operation) is { } rule)
        {
            yield return rule.At(operation, Rules.Describe(operation));
        }
        else if (operation is IInvocationOperation call && InOtherFile(call) is var (broken, cause))
        {
            yield return broken.At(call, isCertain: false, $"{Rules.Describe(cause)} in {Rules.Describe(call)}");
        }
    }

    private DiagnosticDescriptor? RuleOf(IOperation operation) =>
        operation switch
        {
            IInvocationOperation call => OfCall(call),
            IPropertyReferenceOperation read => OfProperty(read),
            IObjectCreationOperation { Arguments.Length: > 0 }
                when NameOf(operation.Type) == "System.Threading.CancellationTokenSource" => Rules.Delay,
            _ => null,
        };

    /// <summary>
    /// Returns the first rule that a helper in another file breaks. A helper that calls the job is checked in its own
    /// file. Any other may also serve code that is no workflow, so the finding belongs to its caller.
    /// </summary>
    private (DiagnosticDescriptor Rule, IOperation Cause)? InOtherFile(IInvocationOperation call)
    {
        if (
            code.Source.CalleeOf(call) is not { } body
            || body.Syntax.SyntaxTree == call.Syntax.SyntaxTree
            || code.IsService(call.Instance)
            || code.CallsJob(body)
        )
        {
            return null;
        }

        foreach (IOperation part in code.Reach(body))
        {
            if ((RuleOf(part) ?? tasks.RuleOf(part)) is { } rule)
            {
                return (rule, part);
            }
        }

        return null;
    }

    private static DiagnosticDescriptor? OfProperty(IPropertyReferenceOperation read) =>
        (NameOf(read.Property.ContainingType), read.Property.Name) switch
        {
            ("System.DateTime" or "System.DateTimeOffset", "Now" or "UtcNow" or "Today") => Rules.Time,
            ("System.Environment", "TickCount" or "TickCount64") => Rules.Time,
            ("System.Diagnostics.Stopwatch", "Elapsed" or "ElapsedMilliseconds" or "ElapsedTicks") => Rules.Time,
            _ => null,
        };

    private DiagnosticDescriptor? OfCall(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        IOperation? receiver = call.Receiver();
        return (NameOf(method.ContainingType), method.Name) switch
        {
            (Context, _) => null,
            _ when tasks.RuleOf(call) is not null => null,
            ("System.TimeProvider", "GetUtcNow" or "GetLocalNow" or "GetTimestamp" or "GetElapsedTime") => Rules.Time,
            ("System.Diagnostics.Stopwatch", "GetTimestamp" or "GetElapsedTime") => Rules.Time,
            ("System.Guid", "NewGuid" or "CreateVersion7") => Rules.Random,
            ("System.Security.Cryptography.RandomNumberGenerator", _) or ("System.IO.Path", "GetRandomFileName") =>
                Rules.Random,
            ("System.Random", _) => IsSeeded(receiver) ? null : Rules.Random,
            ("System.Threading.Thread", "Sleep") or ("System.Threading.CancellationTokenSource", "CancelAfter") =>
                Rules.Delay,
            ("System.Threading.Tasks.Task", "Delay" or "WaitAsync")
            or ("System.Threading.PeriodicTimer", "WaitForNextTickAsync") => Rules.Delay,
            ("System.Threading.Tasks.Task", "Run") => Rules.Effect,
            (
                "System.Threading.Tasks.Task"
                    or "System.Threading.Tasks.ValueTask"
                    or "System.Threading.Tasks.TaskExtensions",
                _
            ) => null,
            (
                "System.Threading.SemaphoreSlim"
                    or "System.Threading.Monitor"
                    or "System.Threading.Lock",
                "Wait"
                    or "WaitAsync"
                    or "Enter"
            ) => receiver is ILocalReferenceOperation ? null : Rules.Leak,
            _ when NameOf(receiver?.Type) == "Microsoft.Extensions.Logging.ILogger" => MayBeJobsLogger(receiver!)
            || method.Name is "IsEnabled" or "BeginScope"
                ? null
                : Rules.Logging,
            _ => HasEffect(call, receiver) ? Rules.Effect : null,
        };
    }

    /// <summary>Guesses whether a call does I/O or changes the outside world, so that it belongs in a step.</summary>
    private bool HasEffect(IInvocationOperation call, IOperation? receiver)
    {
        IMethodSymbol method = call.TargetMethod;
        string type = NameOf(method.ContainingType);
        if (type is "System.IO.File" or "System.IO.Directory" or "System.Console" or "System.Threading.Tasks.Parallel")
        {
            return true;
        }

        // The code of a helper is checked line by line. Any other method that gets the job, and any delegate, may be a
        // part of the workflow too. If it is not, the check at run time finds that out.
        IOperation? body = code.Source.CalleeOf(call);
        if (
            (body is not null && !code.IsService(call.Instance))
            || code.SharesJob(call)
            || method.MethodKind == MethodKind.DelegateInvoke
            || IsPure(method)
        )
        {
            return false;
        }

        bool isStore =
            NameOf(receiver?.Type)
                is "Loom.LoomMap"
                    or "Loom.LoomStore"
                    or "Loom.ILoomStore"
                    or "Loom.ILoomReplica"
                    or "Loom.ILoomLocalStore"
            || NameOf(receiver?.Type?.BaseType) == "Loom.LoomMap";

        // A method of a service that returns nothing is called for its effect, unless it only checks its arguments.
        return IsAwaitable(call.Type)
            || (isStore && method.Name.StartsWith("Get", StringComparison.Ordinal))
            || (
                method.ReturnsVoid && code.IsService(receiver) && (body is null || code.Reach(body).Any(MayChangeWorld))
            );
    }

    private bool MayChangeWorld(IOperation operation) =>
        PathOf(TargetOf(operation)).FirstOrDefault() is not (null or ILocalSymbol)
        || (operation is IInvocationOperation call && code.Source.CalleeOf(call) is null && !IsPure(call.TargetMethod));

    private static bool IsPure(IMethodSymbol method) =>
        method.ContainingType.Name != "Console"
        && method.ContainingNamespace.ToString()
            is "System"
                or "System.Linq"
                or "System.Text"
                or "System.Text.RegularExpressions"
                or "System.Collections.Generic"
                or "System.Collections.Concurrent"
        && method.MethodKind != MethodKind.DelegateInvoke;

    /// <summary>
    /// Returns whether a logger may be <c>job.Logger</c>, which does not repeat lines in a replay. A local variable or
    /// a parameter of a helper method may hold that one.
    /// </summary>
    private bool MayBeJobsLogger(IOperation logger) =>
        SymbolOf(logger) switch
        {
            IParameterSymbol { ContainingSymbol: IMethodSymbol { MethodKind: not MethodKind.Constructor } } => true,
            { IsStatic: true } => false,
            _ => !code.IsService(logger),
        };

    /// <summary>
    /// Returns whether a <c>Random</c> was created with a seed, and so produces the same values in each replay.
    /// </summary>
    private static bool IsSeeded(IOperation? random) =>
        OriginOf(random) is IObjectCreationOperation { Arguments.Length: > 0 };
}
