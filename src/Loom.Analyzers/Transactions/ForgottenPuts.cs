using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds a function that changes a record and has no write at all, as one would with EF Core's change tracking. The commit cannot
/// refuse that, because a function may rightly change an object and then decide to store nothing.
/// </summary>
internal static class ForgottenPuts
{
    /// <summary>Reports the first change of an object that a function has read, if no path of that function writes.</summary>
    /// <param name="function">A lambda, local function or method.</param>
    /// <param name="transaction">Its parameter of the type LoomTransaction.</param>
    /// <param name="source">The project, with the methods that the function calls on its objects.</param>
    public static Diagnostic? Check(IOperation function, IParameterSymbol transaction, ProjectSource source)
    {
        IOperation[] parts = [.. function.Descendants()];
        IParameterReferenceOperation[] uses =
        [
            .. parts.OfType<IParameterReferenceOperation>().Where(one => IsSame(one.Parameter, transaction)),
        ];
        if (!uses.All(use => CallOn(use)?.Name is "GetAsync" or "Query") || parts.Any(IsDeleteOfQuery))
        {
            return null;
        }

        IVariableDeclaratorOperation[] variables = [.. parts.OfType<IVariableDeclaratorOperation>()];
        IOperation[] gets = [.. uses.Where(use => CallOn(use)!.Name == "GetAsync")];
        IOperation[] queries = [.. uses.Except(gets)];

        // A query also returns lists and objects of a Select, which a function may change as it likes.
        ITypeSymbol[] recordTypes = [.. queries.Select(use => CallOn(use)!.TypeArguments.Last())];
        IOperation[] results = [.. queries, .. variables.Where(one => Has(one, queries)).SelectMany(KeptMentionsOf)];
        foreach (IVariableDeclaratorOperation variable in variables.Where(one => one.Symbol.Type.IsReferenceType))
        {
            IOperation origin = (variable.Parent as IForEachLoopOperation)?.Collection ?? variable;
            bool isRecord =
                Has(variable, gets)
                || (recordTypes.Any(type => IsSame(type, variable.Symbol.Type)) && Has(origin, results));
            if (
                isRecord
                && KeptMentionsOf(variable).Select(ChangeOf).FirstOrDefault(one => one is not null) is { } change
            )
            {
                return Report(change, variable.Symbol.Name);
            }
        }

        // No variable holds the record in "(await t.GetAsync(map, id)).Visits++" or in "all[0].Visits++".
        foreach (IOperation value in parts.Where(one => one.Type is { IsReferenceType: true }))
        {
            bool isRecord =
                (value is IAwaitOperation && gets.Contains(StartOf(value)))
                || (recordTypes.Any(type => IsSame(type, value.Type!)) && results.Contains(StartOf(value)));
            if (isRecord && ChangeOf(value) is { } change)
            {
                return Report(change, value.Syntax.ToString());
            }
        }

        return null;

        Diagnostic Report(IOperation change, string name)
        {
            // A method whose code is unknown may only check the object. Another helper may write without a parameter.
            bool isCertain =
                source.ObjectsChangedBy(change, _ => true).Any()
                && !parts.OfType<IInvocationOperation>().Any(new TransactionCode(source).Writes);
            return TransactionRules.NotPut.At(change, isCertain, name);
        }

        // It returns none if other code gets the object, because that code may put it through LoomTransaction.Current.
        IOperation[] KeptMentionsOf(IVariableDeclaratorOperation variable)
        {
            IOperation[] mentions =
            [
                .. parts.OfType<ILocalReferenceOperation>().Where(one => IsSame(one.Local, variable.Symbol)),
            ];
            return mentions.Any(IsPassedOn) ? [] : mentions;
        }
    }

    private static IMethodSymbol? CallOn(IOperation use) =>
        use.Parent is IInvocationOperation call && call.Instance == use ? call.TargetMethod : null;

    /// <summary>Returns the first receiver of a chain of calls, members and elements.</summary>
    private static IOperation StartOf(IOperation value) =>
        value switch
        {
            IAwaitOperation wait => StartOf(wait.Operation),
            IConversionOperation cast => StartOf(cast.Operand),
            IArrayElementReferenceOperation element => StartOf(element.ArrayReference),
            IMemberReferenceOperation { Instance: { } owner } => StartOf(owner),
            IInvocationOperation { Instance: { } owner } => StartOf(owner),
            IInvocationOperation { TargetMethod.IsExtensionMethod: true } call => StartOf(call.Arguments[0].Value),
            _ => value,
        };

    private static bool IsDeleteOfQuery(IOperation part) =>
        part is IInvocationOperation { TargetMethod.Name: "ExecuteDeleteAsync" };

    private static bool Has(IOperation whole, IOperation[] parts) => whole.DescendantsAndSelf().Intersect(parts).Any();

    private static bool IsSame(ISymbol one, ISymbol other) => SymbolEqualityComparer.Default.Equals(one, other);

    private static bool IsPassedOn(IOperation mention) =>
        mention.Parent is IArgumentOperation || (mention.Parent is IConversionOperation cast && IsPassedOn(cast));

    /// <summary>Returns the assignment to a member of this object, or the call of a method without a result on it or on a part of it.</summary>
    private static IOperation? ChangeOf(IOperation target) =>
        target.Parent switch
        {
            IMemberReferenceOperation member => ChangeOf(member),
            IConditionalAccessOperation access when access.Operation == target => ChangeOf(
                access.WhenNotNull.Descendants().OfType<IConditionalAccessInstanceOperation>().First()
            ),
            IAssignmentOperation assignment when assignment.Target == target && target is IMemberReferenceOperation =>
                assignment,
            IIncrementOrDecrementOperation step when target is IMemberReferenceOperation => step,
            IInvocationOperation { TargetMethod.ReturnsVoid: true } call => call,
            _ => null,
        };
}
