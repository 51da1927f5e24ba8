using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a function that changes a record and has no write at all, as one would with EF Core's change tracking. The commit cannot
/// refuse that, because a function may rightly change an object and then decide to store nothing.
/// </summary>
internal static class ForgottenPuts
{
    /// <summary>Returns the first change of an object that a function has read, if no path of that function writes.</summary>
    /// <param name="function">A lambda, local function or method.</param>
    /// <param name="transaction">Its parameter of the type LoomTransaction.</param>
    public static (IOperation Change, ILocalSymbol Record)? Find(IOperation function, IParameterSymbol transaction)
    {
        IOperation[] parts = [.. function.Descendants()];
        IParameterReferenceOperation[] uses =
        [
            .. parts.OfType<IParameterReferenceOperation>().Where(one => IsSame(one.Parameter, transaction)),
        ];
        if (
            !uses.All(use =>
                use.Parent is IInvocationOperation { TargetMethod.Name: "GetAsync" } read && read.Instance == use
            )
        )
        {
            return null;
        }

        foreach (IVariableDeclaratorOperation variable in parts.OfType<IVariableDeclaratorOperation>())
        {
            ILocalReferenceOperation[] mentions =
            [
                .. parts.OfType<ILocalReferenceOperation>().Where(one => IsSame(one.Local, variable.Symbol)),
            ];
            bool isRecord = variable.Symbol.Type.IsReferenceType && variable.Descendants().Intersect(uses).Any();

            // Code that gets the object may put it through LoomTransaction.Current.
            if (
                isRecord
                && !mentions.Any(IsPassedOn)
                && mentions.Select(ChangeOf).FirstOrDefault(one => one is not null) is { } change
            )
            {
                return (change, variable.Symbol);
            }
        }

        return null;
    }

    private static bool IsSame(ISymbol one, ISymbol other) => SymbolEqualityComparer.Default.Equals(one, other);

    private static bool IsPassedOn(IOperation mention) =>
        mention.Parent is IArgumentOperation || (mention.Parent is IConversionOperation cast && IsPassedOn(cast));

    /// <summary>Returns the assignment to a member of this object, or the call of a method without a result on it or on a part of it.</summary>
    private static IOperation? ChangeOf(IOperation target) =>
        target.Parent switch
        {
            IMemberReferenceOperation member => ChangeOf(member),
            IAssignmentOperation assignment when assignment.Target == target && target is IMemberReferenceOperation =>
                assignment,
            IIncrementOrDecrementOperation step when target is IMemberReferenceOperation => step,
            IInvocationOperation { TargetMethod.ReturnsVoid: true } call => call,
            _ => null,
        };
}
