using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Jobs.Analyzers.WorkflowApi;

namespace Loom.Jobs.Analyzers;

/// <summary>Tells which rule a method call or a property breaks if a workflow uses it outside of a step.</summary>
/// <remarks>
/// Well-known members of .NET are listed by name. For all other calls, <see cref="HasEffect"/> guesses from their
/// shape. A guess can be wrong, which is why the rules are warnings and not errors.
/// </remarks>
internal static class MemberRules
{
    /// <summary>
    /// Returns the analyzer's warning for an expression in a workflow that reads the clock or makes a random value, or
    /// null if it does neither.
    /// </summary>
    public static DiagnosticDescriptor? OfValue(IOperation expression)
    {
        DiagnosticDescriptor? rule = expression switch
        {
            IInvocationOperation call => OfCall(call),
            IPropertyReferenceOperation read => OfProperty(read),
            _ => null,
        };
        return Rules.Time.Equals(rule) || Rules.Random.Equals(rule) ? rule : null;
    }

    /// <summary>
    /// Returns the analyzer's warning for reading a property in a workflow outside of a step, such as
    /// <c>DateTime.Now</c>, or null if the read is harmless.
    /// </summary>
    public static DiagnosticDescriptor? OfProperty(IPropertyReferenceOperation read) =>
        (NameOf(read.Property.ContainingType), read.Property.Name) switch
        {
            ("System.DateTime" or "System.DateTimeOffset", "Now" or "UtcNow" or "Today") => Rules.Time,
            ("System.Environment", "TickCount" or "TickCount64") => Rules.Time,
            ("System.Diagnostics.Stopwatch", "Elapsed" or "ElapsedMilliseconds" or "ElapsedTicks") => Rules.Time,
            ("System.Threading.Tasks.Task" or "System.Threading.Tasks.ValueTask", "Result")
                when !WasAwaited(read.Instance) => Rules.Blocking,
            ("System.Threading.Tasks.Task", "IsCompleted" or "IsCompletedSuccessfully")
                when IsPolledSignal(read.Instance) => Rules.NoAwait,
            _ => null,
        };

    /// <summary>
    /// Returns the analyzer's warning for calling a method in a workflow outside of a step, such as
    /// <c>Guid.NewGuid</c>, or null if the call is harmless.
    /// </summary>
    public static DiagnosticDescriptor? OfCall(IInvocationOperation call)
    {
        IMethodSymbol method = call.TargetMethod;
        IOperation? receiver = method.IsExtensionMethod ? call.Arguments.FirstOrDefault()?.Value : call.Instance;
        string type = NameOf(method.ContainingType);
        return (type, method.Name) switch
        {
            (Context, _) => null,
            ("System.TimeProvider", "GetUtcNow" or "GetLocalNow" or "GetTimestamp" or "GetElapsedTime") => Rules.Time,
            ("System.Diagnostics.Stopwatch", "GetTimestamp" or "GetElapsedTime") => Rules.Time,
            ("System.Guid", "NewGuid" or "CreateVersion7") => Rules.Random,
            ("System.Security.Cryptography.RandomNumberGenerator", _) or ("System.IO.Path", "GetRandomFileName") =>
                Rules.Random,
            ("System.Random", _) => IsSeeded(receiver) ? null : Rules.Random,
            ("System.Threading.Thread", "Sleep") or ("System.Threading.CancellationTokenSource", "CancelAfter") =>
                Rules.Delay,
            ("System.Threading.Tasks.Task" or "System.Threading.Tasks.ValueTask", _) => OfTaskMethod(
                method.Name,
                receiver
            ),
            (_, "GetResult") when type.EndsWith("Awaiter", StringComparison.Ordinal) => Rules.Blocking,
            (
                "System.Threading.SemaphoreSlim"
                    or "System.Threading.Monitor"
                    or "System.Threading.Lock",
                "Wait"
                    or "WaitAsync"
                    or "Enter"
            ) => receiver is ILocalReferenceOperation ? null : Rules.Leak,
            _ when IsLogger(receiver) => IsJobsLogger(receiver!) || method.Name is "IsEnabled" or "BeginScope"
                ? null
                : Rules.Logging,
            _ => HasEffect(call, receiver) ? Rules.Effect : null,
        };
    }

    private static DiagnosticDescriptor? OfTaskMethod(string name, IOperation? task) =>
        name switch
        {
            "Delay" or "WaitAsync" => Rules.Delay,
            "Wait" or "WaitAll" or "WaitAny" => WasAwaited(task) ? null : Rules.Blocking,
            "WhenEach" => Rules.NoAwait,
            "Run" or "ContinueWith" => Rules.Effect,
            _ => null,
        };

    /// <summary>Guesses whether a call does I/O or changes the outside world, so that it belongs in a step.</summary>
    private static bool HasEffect(IInvocationOperation call, IOperation? receiver)
    {
        string type = NameOf(call.TargetMethod.ContainingType);
        if (type is "System.IO.File" or "System.IO.Directory" or "System.Console" or "System.Threading.Tasks.Parallel")
        {
            return true;
        }

        // A method that gets the job, or a delegate, may be a part of the workflow. If it is not, the check at run time
        // finds that out.
        if (PassesJob(call) || call.TargetMethod.MethodKind == MethodKind.DelegateInvoke)
        {
            return false;
        }

        // We take an instance field or a constructor parameter for an injected service. If one of its methods returns
        // nothing, it can only be called for its effect.
        bool isService =
            SymbolOf(receiver)
            is IFieldSymbol { IsStatic: false }
                or IParameterSymbol { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } };
        bool isStore =
            NameOf(receiver?.Type)
                is "Loom.LoomMap"
                    or "Loom.LoomStore"
                    or "Loom.ILoomStore"
                    or "Loom.ILoomReplica"
                    or "Loom.ILoomLocalStore"
            || NameOf(receiver?.Type?.BaseType) == "Loom.LoomMap";
        bool isCollection =
            type.StartsWith("System.Collections", StringComparison.Ordinal)
            || type.StartsWith("System.Text", StringComparison.Ordinal);
        bool isOwnTask = isCollection || type == "System.Linq.Enumerable";
        return (IsAwaitable(call.Type) && !isOwnTask)
            || (isStore && call.TargetMethod.Name.StartsWith("Get", StringComparison.Ordinal))
            || (isService && call.TargetMethod.ReturnsVoid && !isCollection);
    }

    private static bool IsLogger(IOperation? receiver) =>
        NameOf((receiver as IConversionOperation)?.Operand.Type ?? receiver?.Type)
        == "Microsoft.Extensions.Logging.ILogger";

    /// <summary>
    /// Returns whether a logger in a workflow may be <c>job.Logger</c>, which does not repeat lines in a replay. A
    /// local variable or a parameter of a helper method may hold that one, so only a logger that was injected counts as
    /// another.
    /// </summary>
    private static bool IsJobsLogger(IOperation logger) =>
        SymbolOf(logger)
            is not (
                IFieldSymbol
                or IPropertySymbol
                or IParameterSymbol { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } }
            );

    /// <summary>
    /// Returns whether a <c>Random</c> was created with a seed, and so produces the same values in each replay.
    /// </summary>
    private static bool IsSeeded(IOperation? random) =>
        OriginOf(random) is IObjectCreationOperation { Arguments.Length: > 0 };

    /// <summary>
    /// Returns whether a task is a wait for a signal that the function never awaits. Polling such a task is useless,
    /// because a wait takes its signal only while it is awaited.
    /// </summary>
    private static bool IsPolledSignal(IOperation? task) =>
        OriginOf(task) is IInvocationOperation { TargetMethod.Name: "WaitForSignalAsync" }
        && !RootOf(task!)
            .Descendants()
            .OfType<IAwaitOperation>()
            .SelectMany(one => one.Descendants())
            .Any(one => SymbolEqualityComparer.Default.Equals(SymbolOf(one), SymbolOf(task)));

    /// <summary>
    /// Returns the initializer of a local variable, or the expression itself if it is not a local variable.
    /// </summary>
    private static IOperation? OriginOf(IOperation? value)
    {
        IOperation? made = value is ILocalReferenceOperation { Local: var local }
            ? RootOf(value)
                .Descendants()
                .OfType<IVariableDeclaratorOperation>()
                .FirstOrDefault(one => SymbolEqualityComparer.Default.Equals(one.Symbol, local))
                ?.Initializer?.Value
            : value;
        return (made as IConversionOperation)?.Operand ?? made;
    }

    /// <summary>
    /// Returns whether a task may have completed by now, so that reading its result does not block. We assume that for
    /// a variable once the workflow has awaited it, or any <c>WhenAll</c> or <c>WhenAny</c>.
    /// </summary>
    private static bool WasAwaited(IOperation? task)
    {
        if (task is null or IInvocationOperation)
        {
            return false;
        }

        return RootOf(task)
            .Descendants()
            .OfType<IAwaitOperation>()
            .Where(one => one.Syntax.SpanStart < task.Syntax.SpanStart)
            .SelectMany(one => one.Descendants())
            .Any(one =>
                one is IInvocationOperation { TargetMethod.Name: "WhenAll" or "WhenAny" }
                || (SymbolOf(one) is { } awaited && SymbolEqualityComparer.Default.Equals(awaited, SymbolOf(task)))
            );
    }

    private static IOperation RootOf(IOperation operation) =>
        operation.Parent is { } parent ? RootOf(parent) : operation;
}
