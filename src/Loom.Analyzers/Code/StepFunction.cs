using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Code;

/// <summary>
/// The function of a step or of its undo, with the local functions and methods of the same object that it calls.
/// </summary>
internal sealed class StepFunction
{
    private readonly WorkflowCode code;
    private readonly List<IOperation> bodies = [];

    private StepFunction(WorkflowCode code, IOperation argument, IOperation body)
    {
        this.code = code;
        Argument = argument;
        Add(body);
    }

    /// <summary>The lambda, method group or variable that the workflow passes.</summary>
    public IOperation Argument { get; }

    public bool IsUndo => code.RoleOf(Argument) == FunctionRole.Undo;

    public IEnumerable<IOperation> Parts => bodies.SelectMany(body => body.Descendants());

    /// <summary>Returns the functions that a call passes to <c>StepAsync</c>, itself or through a helper.</summary>
    public static IEnumerable<StepFunction> Of(IOperation call, WorkflowCode code)
    {
        IEnumerable<IOperation> arguments = call
            .ChildOperations.OfType<IArgumentOperation>()
            .Where(one => one.Value.Type?.TypeKind == TypeKind.Delegate)
            .SelectMany(one =>
                one.Value.Unwrapped() is IConditionalOperation choice ? choice.ChildOperations.Skip(1) : [one.Value]
            );
        foreach (IOperation argument in arguments.Select(one => one.Unwrapped()))
        {
            bool isOfOtherObject = argument is IMethodReferenceOperation { Instance: { } owner } && !IsThis(owner);
            if (
                !isOfOtherObject
                && code.RoleOf(argument) is FunctionRole.Step or FunctionRole.Undo
                && code.Source.BodyOf(argument) is { } body
            )
            {
                yield return new StepFunction(code, argument, body);
            }
        }
    }

    /// <summary>
    /// Returns the variable of the workflow at which an expression starts, or null. The step's own variables do not
    /// count. Nor do injected services and static fields: they are the outside world, which a step may change.
    /// </summary>
    public ISymbol? WorkflowVariableOf(IOperation? value)
    {
        ISymbol? variable = PathOf(value).FirstOrDefault();
        if (
            variable is null or IMethodSymbol or { IsStatic: true }
            || bodies.Exists(body => IsDeclaredIn(variable, body))
        )
        {
            return null;
        }

        return code.IsService(value) ? null : variable;
    }

    private void Add(IOperation? body)
    {
        if (body is null || bodies.Exists(one => one.Contains(body)))
        {
            return;
        }

        bodies.Add(body);
        foreach (IOperation part in body.Descendants())
        {
            if (
                part is IInvocationOperation call
                && (IsThis(call.Instance) || call.TargetMethod.MethodKind == MethodKind.LocalFunction)
            )
            {
                Add(code.Source.BodyOf(call.TargetMethod));
            }
            else if (part is IPropertyReferenceOperation read && IsThis(read.Instance))
            {
                Add(code.Source.BodyOf(read.Property.GetMethod));
            }
        }
    }
}
