using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Code;

/// <summary>
/// Tells the code that a replay runs from the code of steps and services, and follows it through helpers.
/// </summary>
internal sealed class WorkflowCode(ProjectSource source, JobHolders holders)
{
    public ProjectSource Source => source;

    public bool HoldsJob(ITypeSymbol? type) => holders.Contains(type);

    /// <summary>Returns what the job does with a lambda or a method group, also if a helper passes it on.</summary>
    public FunctionRole RoleOf(IOperation function) => RoleOf(function, []);

    /// <summary>Returns whether a function runs outside of the replay, where it may do I/O.</summary>
    public bool IsStepCode(IOperation function) =>
        RoleOf(function) is FunctionRole.Step or FunctionRole.Undo or FunctionRole.Transaction;

    /// <summary>
    /// Returns whether an operation lies in a function with one of these roles, or in a helper that only such functions
    /// use.
    /// </summary>
    public bool RunsOnlyIn(IOperation operation, params FunctionRole[] roles) => RunsOnlyIn(operation, roles, []);

    /// <summary>
    /// Returns the operations that a piece of code runs, with those of its helpers and without those of its steps.
    /// </summary>
    /// <param name="start">The piece of code.</param>
    /// <param name="skips">Says which further parts to leave out.</param>
    public IEnumerable<IOperation> Reach(IOperation start, Func<IOperation, bool>? skips = null)
    {
        HashSet<IOperation> seen = [start];
        Stack<IOperation> open = new([start]);
        while (open.Count > 0)
        {
            IOperation next = open.Pop();
            if (skips?.Invoke(next) == true)
            {
                continue;
            }

            yield return next;
            foreach (IOperation part in PartsOf(next).Where(seen.Add).Reverse())
            {
                open.Push(part);
            }
        }
    }

    /// <summary>Returns whether a piece of code makes a durable call, itself or in a helper.</summary>
    public bool CallsJob(IOperation code) => Reach(code).Any(IsDurableCall);

    public bool MayCallJob(IOperation code) => Reach(code).Any(one => IsDurableCall(one) || IsOpaqueCall(one));

    /// <summary>
    /// Returns whether a call probably leads to the job, through code that the analyzer cannot read: a delegate, an
    /// interface or another assembly.
    /// </summary>
    public bool IsOpaqueCall(IOperation operation) =>
        operation is IInvocationOperation call
        && IsAwaitable(call.Type)
        && !IsContext(call.TargetMethod.ContainingType)
        && (call.TargetMethod.MethodKind == MethodKind.DelegateInvoke || SharesJob(call))
        && source.CalleeOf(call) is null;

    public bool SharesJob(IInvocationOperation call) =>
        HoldsJob(call.Instance?.Type) || call.Arguments.Any(one => HoldsJob(one.Value.Unwrapped().Type));

    /// <summary>
    /// Returns whether an expression is an injected service or a part of one, and so belongs to the outside world.
    /// </summary>
    public bool IsService(IOperation? value) =>
        PathOf(value).FirstOrDefault() switch
        {
            IParameterSymbol parameter => IsInjected(parameter),
            (IFieldSymbol or IPropertySymbol) and { IsStatic: false } member => source
                .ValuesOf(member)
                .Where(one => one is not IObjectCreationOperation && one.Root() is not IMethodBodyOperation)
                .SelectMany(one => one.DescendantsAndSelf())
                .OfType<IParameterReferenceOperation>()
                .Any(one => IsInjected(one.Parameter)),
            _ => false,
        };

    /// <summary>Returns the places that call or name a helper. The entry of a workflow has none.</summary>
    public List<IOperation> CallersOf(IOperation function) =>
        function.Method() is { } method && !IsEntry(method) ? source.UsesOf(method) : [];

    /// <summary>Returns an operation, the calls of its helper, the calls of their helpers, and so on.</summary>
    public List<IOperation> CallsLeadingTo(IOperation operation)
    {
        List<IOperation> sites = [operation];
        for (int next = 0; next < sites.Count; next++)
        {
            List<IOperation> callers = [.. CallersOf(sites[next].Function()).Except(sites)];
            sites.AddRange(callers);
        }

        return sites;
    }

    /// <summary>Returns whether a method is the one with which Loom starts a workflow.</summary>
    public static bool IsEntry(IMethodSymbol method) =>
        (method.ExplicitInterfaceImplementations.FirstOrDefault() ?? method).Name == "RunAsync"
        && TakesJob(method)
        && IsWorkflowClass(method.ContainingType);

    /// <summary>Returns whether Loom calls a function itself, so that its return ends the job.</summary>
    public static bool IsStart(IOperation function) =>
        (function.Method() is { } method && IsEntry(method))
        || function.PassedTo()?.TargetMethod.Name == "RunWorkflowAsync";

    /// <summary>
    /// Returns whether a lambda or method group takes a job, so that the code around it is not a part of its workflow.
    /// </summary>
    public static bool IsWholeWorkflow(IOperation function) =>
        TakesJob((function as IAnonymousFunctionOperation)?.Symbol ?? (function as IMethodReferenceOperation)?.Method);

    // A helper gets both services and data from its workflow, so there we can only go by the type.
    private bool IsInjected(IParameterSymbol parameter) =>
        (
            parameter.ContainingSymbol is IMethodSymbol { MethodKind: MethodKind.Constructor }
            && IsWorkflowClass(parameter.ContainingType)
        )
        || (parameter.Type.TypeKind == TypeKind.Interface && !IsOfDotNet(parameter.Type) && !HoldsJob(parameter.Type));

    private IEnumerable<IOperation> PartsOf(IOperation operation)
    {
        IOperation? helper = operation switch
        {
            IInvocationOperation call when SharesJob(call) || !IsService(call.Instance) => source.CalleeOf(call),
            IMethodReferenceOperation group when !IsService(group.Instance) => source.BodyOf(group.Method),
            IPropertyReferenceOperation read when IsThis(read.Instance) => source.BodyOf(read.Property.GetMethod),
            _ => null,
        };
        return operation.ChildOperations.Where(RunsWithParent).Append(helper).OfType<IOperation>();
    }

    private bool RunsWithParent(IOperation part) =>
        part is IAnonymousFunctionOperation or IMethodReferenceOperation
            ? !IsStepCode(part) && !IsWholeWorkflow(part)
            : part is not ILocalFunctionOperation;

    private FunctionRole RoleOf(IOperation function, HashSet<IOperation> seen)
    {
        if (!seen.Add(function))
        {
            return FunctionRole.None;
        }

        IParameterSymbol? parameter = function.AsArgument()?.Parameter;
        if (IsContext(parameter?.ContainingType))
        {
            return RoleOf(parameter!);
        }

        if (function.Parent is IInvocationOperation { TargetMethod.MethodKind: MethodKind.DelegateInvoke })
        {
            return RoleOf(function.Function(), seen);
        }

        // Branches may also come from a query or a list.
        if (
            function.Consumer() is IReturnOperation
            && function.Function().PassedTo() is { TargetMethod.Name: "Select" } query
        )
        {
            return RoleOf(query, seen);
        }

        ISymbol? list = function.PassedTo() is { } call ? SymbolOf(TargetOf(call)) : null;
        ISymbol? variable = list
            ?? (ISymbol?)parameter
            ?? (function.Consumer()?.Parent as IVariableDeclaratorOperation)?.Symbol;
        return variable is null
            ? FunctionRole.None
            : source
                .UsesOf(variable)
                .Select(use => RoleOf(use, seen))
                .FirstOrDefault(role => role != FunctionRole.None);
    }

    private static FunctionRole RoleOf(IParameterSymbol parameter) =>
        parameter.ContainingSymbol.Name switch
        {
            "StepAsync" => parameter.Name == "undo" ? FunctionRole.Undo : FunctionRole.Step,
            "RaceAsync" => FunctionRole.RaceBranch,
            "FanOutAsync" => FunctionRole.FanOutBranch,
            "CleanUpAsync" => FunctionRole.CleanUp,
            "OnSignal" => FunctionRole.SignalHandler,
            "WaitUntilAsync" => FunctionRole.Condition,
            _ => FunctionRole.Transaction,
        };

    private bool RunsOnlyIn(IOperation operation, FunctionRole[] roles, HashSet<IOperation> seen)
    {
        // The innermost role counts: a race stops its loser even inside a clean-up.
        if (
            operation is IAnonymousFunctionOperation or IMethodReferenceOperation
            && RoleOf(operation) is not FunctionRole.None and var role
        )
        {
            return roles.Contains(role);
        }

        IOperation function = operation.Function();
        if (function is IAnonymousFunctionOperation)
        {
            return RunsOnlyIn(function, roles, seen);
        }

        if (!seen.Add(function))
        {
            return true;
        }

        List<IOperation> callers = [.. CallersOf(function).Where(one => !function.Contains(one))];
        return callers.Count > 0 && callers.TrueForAll(one => RunsOnlyIn(one, roles, seen));
    }
}
