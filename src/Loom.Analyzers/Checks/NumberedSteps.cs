using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a workflow that names its steps by a number, and takes their items from a collection that a replay may see in
/// another order.
/// </summary>
/// <remarks>
/// The recorded step 3 would then stand for another item. The lists in the payload and in the result of a step are
/// safe, because they are stored, and so keep their order.
/// </remarks>
internal sealed class NumberedSteps(WorkflowCode code)
{
    private readonly HashSet<IOperation> reportedMembers = [];

    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (MayChange(operation) && AreAround(operation) && reportedMembers.Add(operation.Root()))
        {
            yield return Rules.NumberedSteps.At(operation, operation.Syntax.ToString());
        }
    }

    /// <summary>Returns whether an expression is a collection whose order may differ in a replay.</summary>
    private bool MayChange(IOperation list)
    {
        if (!IsCollection(list.Type))
        {
            return false;
        }

        // The order of these collections depends on hash codes, and those of strings differ in each process.
        if (
            list.Type!.Name
            is "ConcurrentDictionary"
                or "ImmutableDictionary"
                or "ImmutableHashSet"
                or "FrozenSet"
                or "FrozenDictionary"
        )
        {
            return list is not (IObjectCreationOperation or IInvocationOperation);
        }

        return list switch
        {
            IInvocationOperation call => IsOutside(call.Instance) || (call.Instance is null && IsOwnStatic(call)),
            IMemberReferenceOperation member => IsOutside(member) || IsOutside(member.Instance),
            _ => IsOutside(list),
        };
    }

    /// <summary>
    /// Returns whether the workflow that contains an operation calls a step, a wait or a child with a name in which
    /// only a number varies.
    /// </summary>
    private static bool AreAround(IOperation operation) =>
        operation.Parent is { } parent
            ? AreAround(parent)
            : operation.Descendants().Where(IsDurableCall).Cast<IInvocationOperation>().Any(IsNamedByNumber);

    private static bool IsNamedByNumber(IInvocationOperation call)
    {
        IOperation? name = call.Arguments.FirstOrDefault(one => one.Parameter?.Name == "name")?.Value;
        List<IOperation> variables =
        [
            .. name?.DescendantsAndSelf().Where(one => one is ILocalReferenceOperation or IParameterReferenceOperation)
                ?? [],
        ];
        return variables.Count > 0
            && variables.TrueForAll(one =>
                one.Type?.SpecialType is SpecialType.System_Int32 or SpecialType.System_Int64
            )
            && !name!
                .Descendants()
                .Any(one =>
                    one is IArrayElementReferenceOperation or IPropertyReferenceOperation { Property.IsIndexer: true }
                );
    }

    /// <summary>
    /// Returns whether a call is of a method outside of <c>System.*</c> that has no arguments. If that method is
    /// static, it can only have read its result from somewhere.
    /// </summary>
    private static bool IsOwnStatic(IInvocationOperation call) =>
        call.Arguments.IsEmpty
        && !NameOf(call.TargetMethod.ContainingType).StartsWith("System.", StringComparison.Ordinal);

    /// <summary>
    /// Returns whether a value comes from outside of the workflow, because it was injected or is static. A static
    /// read-only array does not count, because it is a constant of the code.
    /// </summary>
    private bool IsOutside(IOperation? value) =>
        SymbolOf(value) switch
        {
            IFieldSymbol { IsStatic: true } field => !field.IsReadOnly || field.Type is not IArrayTypeSymbol,
            IPropertySymbol { IsStatic: true } => true,
            _ => code.IsService(value),
        };
}
