using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Recognizes <c>isSoldOut = true; break;</c> where that variable decides the function's result. It has the effect of a
/// <c>return</c> in the loop. A <c>break</c> that reports nothing only means that the loop has done enough.
/// </summary>
internal static class ReportingBreaks
{
    public static bool IsReturnInDisguise(IBranchOperation exit) =>
        exit.BranchKind == BranchKind.Break
        && exit.GetCorrespondingOperation() is ILoopOperation
        && (
            FlagsOf(exit).Any(flag => !IsDeclaredIn(flag, exit.Function()))
            || TestsOf(exit).SelectMany(test => test.PartsInFunction()).Any(part => part is IReturnOperation)
        );

    /// <summary>Returns the statements behind the loop that look at what a <c>break</c> has reported.</summary>
    public static IEnumerable<IOperation> TestsOf(IBranchOperation exit)
    {
        IOperation[] later = [.. exit.GetCorrespondingOperation()!.StatementsAfter()];
        int first = Array.FindIndex(later, statement => FlagsOf(exit).Any(flag => Mentions(statement, flag)));

        // After `if (isInStock) return 200;`, the statements that follow are the other branch.
        return first < 0 ? [] : later.Skip(first);
    }

    /// <summary>Returns the variables from outside the loop that the block of a <c>break</c> changes, and the flags of its test.</summary>
    private static IEnumerable<ISymbol> FlagsOf(IBranchOperation exit) =>
        exit.Parent!.ChildOperations.OfType<IExpressionStatementOperation>()
            .Select(statement => PathOf(TargetOf(statement.Operation)).FirstOrDefault())
            .Concat(
                (exit.AncestorsInFunction().OfType<IConditionalOperation>().FirstOrDefault()?.Condition)
                    .DescendantsAndSelf()
                    .Where(one => one is ILocalReferenceOperation { Type.SpecialType: SpecialType.System_Boolean })
                    .Select(SymbolOf)
            )
            .OfType<ISymbol>()
            .Where(variable => !IsDeclaredIn(variable, exit.GetCorrespondingOperation()!));
}
