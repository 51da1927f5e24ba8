using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>Finds a step that takes its input for the original, and an undo that takes it for the result.</summary>
internal sealed class StepInputs(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            operation is not IInvocationOperation step
            || !IsJobCall(step, "StepAsync")
            || step.Argument("input") is not { } input
        )
        {
            yield break;
        }

        IParameterSymbol? copy = MethodOf(step.Argument("run"))?.Parameters.FirstOrDefault();
        if (copy is not null && ChangeOf(copy) is { } write && IsUsedLater(input, step))
        {
            yield return Rules.StepSetsVariable.At(
                step.Contains(write) ? write : input,
                copy.Name,
                "it gets only a copy of its input"
            );
        }

        if (
            step.TargetMethod.TypeArguments is { Length: 2 } types
            && SymbolEqualityComparer.Default.Equals(types[0], types[1])
            && step.Argument("undo") is { } undo
            && MethodOf(undo) is { Parameters.Length: 2 } method
            && (
                method.MethodKind != MethodKind.AnonymousFunction
                || IsNamedUnlike(method.Parameters[0], copy, PathOf(input).LastOrDefault())
            )
        )
        {
            yield return Rules.UndoGetsInput.At(undo, method.Parameters[0].Name);
        }
    }

    private static IMethodSymbol? MethodOf(IOperation? function) =>
        OriginOf(function) switch
        {
            IAnonymousFunctionOperation lambda => lambda.Symbol,
            IMethodReferenceOperation group => group.Method,
            _ => null,
        };

    private bool IsNamedUnlike(IParameterSymbol parameter, params ISymbol?[] others) =>
        code.Source.UsesOf(parameter).Count > 0
        && !others.Any(one => parameter.Name.Equals(one?.Name, StringComparison.OrdinalIgnoreCase));

    // An assignment to the parameter itself does not count, because it never reaches the caller in any C# method.
    private IOperation? ChangeOf(IParameterSymbol input) =>
        code
            .Source.WritesOf([input])
            .FirstOrDefault(write =>
                write is IInvocationOperation || TargetOf(write) is not IParameterReferenceOperation
            );

    private bool IsUsedLater(IOperation input, IOperation step) =>
        input switch
        {
            IAnonymousObjectCreationOperation or ITupleOperation => input.ChildOperations.Any(one =>
                IsUsedLater((one as IAssignmentOperation)?.Value ?? one, step)
            ),
            _ => PathOf(input) is { Count: > 0 } path
                && (
                    IsShared(path[0], step)
                    || code.Source.UsesOf(path[0]).Exists(use => Reads(use, path) && use.MayFollow(step))
                ),
        };

    /// <summary>Returns whether a variable names an object of a helper's caller, or an item of a collection.</summary>
    private static bool IsShared(ISymbol variable, IOperation step) =>
        (variable is IParameterSymbol { ContainingSymbol: IMethodSymbol method } && !WorkflowCode.IsEntry(method))
        || step.Loops().OfType<IForEachLoopOperation>().Any(loop => loop.Locals.Any(item => AreSame(item, variable)));
}
