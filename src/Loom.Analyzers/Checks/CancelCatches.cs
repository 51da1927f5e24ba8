using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>Works out whether a catch block gets the <c>JobCanceledException</c> of a cancel.</summary>
internal static class CancelCatches
{
    /// <summary>The order makes "and" the smaller of two answers, and "or" the larger.</summary>
    public enum Answer
    {
        No,
        Perhaps,
        Yes,
    }

    public static Answer GetsCancel(ICatchClauseOperation clause)
    {
        IEnumerable<ICatchClauseOperation> earlier = ((ITryOperation)clause.Parent!).Catches.TakeWhile(one =>
            one != clause
        );
        return earlier.Any(one => Matches(one) == Answer.Yes) ? Answer.No : Matches(clause);
    }

    public static bool IsCatchAll(ITypeSymbol? type) =>
        NameOf(type) is "System.Object" or "System.Exception" or "System.SystemException";

    /// <summary>Returns whether a block also runs for a bug in the workflow, such as a null reference.</summary>
    public static bool GetsBugs(IOperation block) =>
        block is ICatchClauseOperation { Filter: null } clause && IsCatchAll(clause.ExceptionType);

    public static bool IsCancel(ITypeSymbol? type) =>
        NameOf(type) is "System.OperationCanceledException" or "Loom.Jobs.JobCanceledException";

    private static Answer Matches(ICatchClauseOperation clause) =>
        And(Matches(clause.ExceptionType), clause.Filter is null ? Answer.Yes : Passes(clause.Filter));

    private static Answer Matches(ITypeSymbol? type) => IsCatchAll(type) || IsCancel(type) ? Answer.Yes : Answer.No;

    private static Answer Passes(IOperation filter) =>
        filter switch
        {
            IIsTypeOperation test when IsCaught(test.ValueOperand) => Matches(test.TypeOperand),
            IIsPatternOperation test when IsCaught(test.Value) => Passes(test.Pattern),
            ITypePatternOperation pattern => Matches(pattern.MatchedType),
            IDeclarationPatternOperation pattern => Matches(pattern.NarrowedType),
            IRecursivePatternOperation pattern => And(Matches(pattern.MatchedType), Answer.Perhaps),
            INegatedPatternOperation negated => Not(Passes(negated.Pattern)),
            IUnaryOperation { OperatorKind: UnaryOperatorKind.Not } negated => Not(Passes(negated.Operand)),
            IBinaryPatternOperation { OperatorKind: BinaryOperatorKind.And }
            or IBinaryOperation { OperatorKind: BinaryOperatorKind.ConditionalAnd } => filter.ChildOperations.Min(
                Passes
            ),
            IBinaryPatternOperation or IBinaryOperation { OperatorKind: BinaryOperatorKind.ConditionalOr } =>
                filter.ChildOperations.Max(Passes),
            _ => Answer.Perhaps,
        };

    private static bool IsCaught(IOperation value) =>
        AreSame(
            SymbolOf(value.Unwrapped()),
            value.Ancestors().OfType<ICatchClauseOperation>().First().Locals.FirstOrDefault()
        );

    private static Answer And(Answer one, Answer other) => one < other ? one : other;

    private static Answer Not(Answer answer) =>
        answer switch
        {
            Answer.Yes => Answer.No,
            Answer.No => Answer.Yes,
            _ => Answer.Perhaps,
        };
}
