using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Jobs.Analyzers.WorkflowApi;

namespace Loom.Jobs.Analyzers;

/// <summary>
/// Finds the variables that the function of a step sets, and that other code of the workflow reads. A replay skips that
/// function, so such a variable would not get its value.
/// </summary>
internal static class StepVariables
{
    /// <summary>
    /// Returns each write of a step to a variable that other code of the workflow reads, together with the variable.
    /// <paramref name="step"/> is the body of the step's function.
    /// </summary>
    public static IEnumerable<(IOperation Write, ISymbol Variable)> SetBy(IOperation step)
    {
        IOperation workflow = step;
        while (workflow.Parent is { } parent)
        {
            workflow = parent;
        }

        foreach (IOperation write in step.Descendants())
        {
            if (
                OwnerOf(TargetOf(write)) is { } variable
                && IsFromOutside(variable, step)
                && IsUsedElsewhere(variable, workflow, step)
            )
            {
                yield return (write, variable);
            }
        }
    }

    private static IOperation? TargetOf(IOperation write) =>
        write switch
        {
            IAssignmentOperation assignment => assignment.Target,
            IIncrementOrDecrementOperation increment => increment.Target,
            IArgumentOperation { Parameter.RefKind: RefKind.Ref or RefKind.Out } argument => argument.Value,
            IInvocationOperation
            {
                TargetMethod:
                { Name: "Add" or "AddRange" or "TryAdd" or "Enqueue" or "Push" or "Append" or "Remove" } method
            } call when NameOf(method.ContainingType).StartsWith("System.", StringComparison.Ordinal) => call.Instance,
            _ => null,
        };

    /// <summary>
    /// Returns the variable that a write changes, or null if there is none. For example, a write to
    /// <c>order.Lines[0]</c> changes what the variable <c>order</c> holds.
    /// </summary>
    private static ISymbol? OwnerOf(IOperation? target) =>
        SymbolOf(target)
        ?? target switch
        {
            IMemberReferenceOperation member => OwnerOf(member.Instance),
            IArrayElementReferenceOperation element => OwnerOf(element.ArrayReference),
            _ => null,
        };

    /// <summary>
    /// Returns whether a variable belongs to the workflow, and is declared outside of the step. An injected service and
    /// a static field do not count: they are the outside world, which a step may change.
    /// </summary>
    private static bool IsFromOutside(ISymbol variable, IOperation step) =>
        variable switch
        {
            IParameterSymbol { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor } } => false,
            ILocalSymbol or IParameterSymbol => !variable.Locations.Any(place =>
                step.Syntax.Span.Contains(place.SourceSpan)
            ),
            IFieldSymbol { IsStatic: false } field => !field.IsReadOnly
                || NameOf(field.Type).StartsWith("System.", StringComparison.Ordinal),
            IPropertySymbol { IsStatic: false, SetMethod: not null } => true,
            _ => false,
        };

    private static bool IsUsedElsewhere(ISymbol variable, IOperation workflow, IOperation step) =>
        (variable is IFieldSymbol or IPropertySymbol && IsNamedInOtherMember(variable, step))
        || workflow
            .Descendants()
            .Any(one =>
                !step.Syntax.Span.Contains(one.Syntax.Span)
                && SymbolEqualityComparer.Default.Equals(SymbolOf(one), variable)
            );

    private static bool IsNamedInOtherMember(ISymbol field, IOperation step) =>
        step.Syntax.FirstAncestorOrSelf<TypeDeclarationSyntax>()
            ?.Members.OfType<MethodDeclarationSyntax>()
            .Where(method => !method.Span.Contains(step.Syntax.Span))
            .SelectMany(method => method.DescendantNodes().OfType<IdentifierNameSyntax>())
            .Any(name => name.Identifier.Text == field.Name) == true;
}
