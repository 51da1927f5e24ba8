using System.Globalization;
using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Transactions.StoreApi;

namespace Loom.Analyzers.Transactions;

/// <summary>
/// Finds a <c>return</c> that commits one write, and skips another or may report a failure. With EF Core such a return
/// skips <c>SaveChanges</c> and stores nothing, but here it stores half an order.
/// </summary>
internal sealed class EarlyReturns(ProjectSource source, TransactionCode code)
{
    /// <param name="function">A lambda, local function or method that runs inside a transaction.</param>
    public IEnumerable<Diagnostic> Check(IOperation function)
    {
        IOperation[] parts = [.. function.PartsOfBody()];
        IReturnOperation[] exits =
        [
            .. parts.OfType<IReturnOperation>().Where(one => one is { IsImplicit: false, Kind: OperationKind.Return }),
        ];
        IBranchOperation[] breaks = [.. parts.OfType<IBranchOperation>().Where(ReportingBreaks.IsReturnInDisguise)];
        if (exits.Length + breaks.Length == 0)
        {
            return [];
        }

        // The fix of one finding often covers the later kinds too.
        IInvocationOperation[] writes = [.. parts.OfType<IInvocationOperation>().Where(code.Writes)];
        Diagnostic[] findings = [.. CheckReturns(function, exits, writes)];
        findings = findings.Length > 0 ? findings : [.. CheckChoices(function, exits, writes)];
        return findings.Length > 0 ? findings : CheckBreaks(function, breaks, writes);
    }

    private IEnumerable<Diagnostic> CheckReturns(
        IOperation function,
        IReturnOperation[] exits,
        IInvocationOperation[] writes
    )
    {
        Dictionary<IInvocationOperation, HashSet<IOperation>> after = writes.ToDictionary(one => one, LaterCode.After);
        foreach (IReturnOperation exit in exits)
        {
            foreach (IInvocationOperation first in writes.Where(one => after[one].Contains(exit)))
            {
                if (
                    SkippedBy(exit, writes).FirstOrDefault(after[first].Contains) is { } second
                    && (!ReportsFailureOf(first, exit) || after[first].Contains(first))
                    && !IsDecided(exit)
                    && !IsOnlyWayToCommit(exit, exits.Where(after[first].Contains))
                    && !IsAbortedByCallers(function)
                )
                {
                    yield return Report(exit, first, $"skips the one in line {LineOf(second)}");
                    break;
                }
            }
        }
    }

    /// <summary>Finds <c>if (item.Count &lt; 0) return Conflict(); return Ok();</c> after the last write of a transaction.</summary>
    private IEnumerable<Diagnostic> CheckChoices(
        IOperation function,
        IReturnOperation[] exits,
        IInvocationOperation[] writes
    )
    {
        if (function.PassedTo()?.TargetMethod is not { Name: "CommitAsync" } commit || !IsOfLoom(commit))
        {
            return [];
        }

        IReturnOperation[] committing = [.. exits.Where(one => one.ReturnedValue is not null && !RollsBack(one))];
        IOperation[] rollbacks = [.. function.PartsOfBody().Where(one => IsTransactionCall(one, "Rollback"))];
        IEnumerable<IGrouping<IReturnOperation, IInvocationOperation>> choices =
            from write in writes
            let later = committing.Where(LaterCode.After(write).Contains).ToArray()
            from first in later
            where first.AncestorsInFunction().Any(one => one is IConditionalOperation or ISwitchOperation)
            where !ReportsFailureOf(write, first) && !rollbacks.Any(one => LaterCode.After(one).Contains(first))
            from second in later
            where second.EndsAfter(first) && !HaveSameResult(first, second) && !(IsSuccess(first) && IsSuccess(second))
            where !writes.Any(other => other.EndsAfter(write) && second.EndsAfter(other))
            from exit in new[] { first, second }
            where !IsDecided(exit)
            group write by exit;
        return choices.Select(one => Report(one.Key, one.First(), "may report a failure"));
    }

    private IEnumerable<Diagnostic> CheckBreaks(
        IOperation function,
        IBranchOperation[] breaks,
        IInvocationOperation[] writes
    ) =>
        from exit in breaks
        where !writes.Any(exit.Parent!.Contains) && !IsDecided(exit) && !IsAbortedByCallers(function)
        let write = writes.FirstOrDefault(one =>
            exit.GetCorrespondingOperation()!.Contains(one) && LaterCode.After(one).Contains(exit)
        )
        where write is not null && !ReportingBreaks.TestsOf(exit).Any(Decides)
        select Report(exit, write, "skips those of the later rounds");

    private static Diagnostic Report(IOperation exit, IOperation committed, string objection) =>
        TransactionRules.EarlyReturn.At(
            exit,
            exit is IReturnOperation ? "return" : "break",
            LineOf(committed),
            objection,
            CannotRollBack(TransactionFunctionOf(exit))
                ? "throw an exception, or return before the first write"
                : "call t.Rollback() before it"
        );

    /// <summary>Returns the writes that another path makes in place of this return.</summary>
    private static IEnumerable<IInvocationOperation> SkippedBy(IReturnOperation exit, IInvocationOperation[] writes)
    {
        HashSet<IOperation> later = LaterCode.After(exit);
        IOperation[] alternatives = [.. AlternativesOf(exit, writes)];
        return writes.Where(write => later.Contains(write) || alternatives.Any(one => one.Contains(write)));
    }

    /// <summary>
    /// Returns the code that a return skips although it does not follow that return: the other branch of an <c>if</c> or a
    /// <c>switch</c>, an earlier <c>if</c> that returns, and the <c>try</c> of a <c>catch</c>. It stops at a path with a write
    /// of its own, because two branches that both write are two ways to do the work.
    /// </summary>
    private static IEnumerable<IOperation> AlternativesOf(IReturnOperation exit, IInvocationOperation[] writes)
    {
        foreach (IOperation part in exit.AncestorsInFunction().Prepend(exit))
        {
            if (part is ICatchClauseOperation { Parent: ITryOperation attempt })
            {
                yield return attempt.Body;
            }
            else if (part.Parent is IBlockOperation or ISwitchCaseOperation)
            {
                if (part == exit && writes.Any(exit.Contains))
                {
                    yield break;
                }

                foreach (IOperation earlier in part.Parent.ChildOperations.TakeWhile(one => one != part).Reverse())
                {
                    if (earlier is IConditionalOperation { WhenFalse: null } guard && EndsWithReturn(guard.WhenTrue))
                    {
                        yield return guard.WhenTrue;
                    }
                    else if (writes.Any(earlier.Contains))
                    {
                        yield break;
                    }
                }
            }
            else if (part.Parent is IConditionalOperation or ISwitchOperation)
            {
                foreach (IOperation other in part.Parent.ChildOperations.Skip(1).Where(one => one != part))
                {
                    yield return other;
                }
            }
        }
    }

    private static bool EndsWithReturn(IOperation? branch) =>
        branch is IReturnOperation
        || (branch is IBlockOperation block && EndsWithReturn(block.Operations.LastOrDefault()));

    /// <summary>
    /// Recognizes <c>if (!await TryDebitAsync(t)) return false;</c>. The helper has then not written, or has an error of
    /// its own.
    /// </summary>
    private static bool ReportsFailureOf(IInvocationOperation helper, IOperation exit)
    {
        if (IsWrite(helper))
        {
            return false;
        }

        IOperation statement = helper.Statement();
        ISymbol?[] results =
        [
            .. statement.Descendants().OfType<IVariableDeclaratorOperation>().Select(one => one.Symbol),
            .. helper.AncestorsInFunction().OfType<IAssignmentOperation>().SelectMany(TargetsOf),
        ];
        IEnumerable<IOperation> choices = exit.AncestorsInFunction()
            .Concat(exit.Statement().Parent!.ChildOperations.Where(exit.EndsAfter))
            .Where(one => one is IConditionalOperation or ISwitchOperation);
        return choices
            .Select(choice => choice.ChildOperations.First())
            .Any(test => test.Contains(helper) || results.Any(result => Mentions(test, result)));

        static IEnumerable<ISymbol?> TargetsOf(IAssignmentOperation write) =>
            write.Target.DescendantsAndSelf().Select(SymbolOf);
    }

    /// <summary>
    /// Recognizes the return that ends a loop once it has done enough, in a function whose other ends roll back, throw, or
    /// return the same.
    /// </summary>
    private bool IsOnlyWayToCommit(IReturnOperation exit, IEnumerable<IReturnOperation> exits) =>
        exit.Loops().Any()
        && (exit.ReturnedValue is not null || exit.StatementsAfter().Any(one => one is IThrowOperation))
        && exits.All(one => one == exit || RollsBack(one) || HaveSameResult(one, exit));

    private static bool HaveSameResult(IReturnOperation one, IReturnOperation other) =>
        one.ReturnedValue is { } left && other.ReturnedValue is { } right && Expression.AreEqual(new(left), new(right));

    /// <summary>Recognizes the results of ASP.NET Core that have a status of success.</summary>
    private static bool IsSuccess(IReturnOperation exit) =>
        exit.ReturnedValue?.Unwrapped() is IInvocationOperation { TargetMethod: var method }
        && method.Name is "Ok" or "NoContent" or "Created" or "CreatedAtAction" or "CreatedAtRoute" or "Accepted"
        && WorkflowApi.NameOf(method.ContainingType).StartsWith("Microsoft.AspNetCore.", StringComparison.Ordinal);

    private bool RollsBack(IReturnOperation exit) =>
        CallsBefore(exit).SelectMany(code.Reach).Any(call => IsTransactionCall(call, "Rollback"));

    /// <summary>
    /// Returns whether each path to an exit passes <c>Rollback</c> or <c>KeepWrites</c>. A helper that writes rolls back only
    /// after its own failure, so it counts only for the exit that tests it.
    /// </summary>
    private bool IsDecided(IOperation exit) =>
        CallsBefore(exit).Any(call => code.Decides(call) && (!code.Writes(call) || ReportsFailureOf(call, exit)));

    private bool Decides(IOperation statement) =>
        Aborts(statement) || statement.PartsInFunction().OfType<IInvocationOperation>().Any(code.Decides);

    /// <summary>Returns the calls that each path to an exit passes.</summary>
    private static IEnumerable<IInvocationOperation> CallsBefore(IOperation exit)
    {
        IEnumerable<IOperation> passed = exit.AncestorsInFunction()
            .Prepend(exit)
            .SelectMany(part =>
                part.Parent switch
                {
                    IBlockOperation or ISwitchCaseOperation => part
                        .Parent.ChildOperations.TakeWhile(one => one != part)
                        .Where(one => one is IExpressionStatementOperation or IVariableDeclarationGroupOperation),
                    IConditionalOperation choice => [choice.Condition],
                    _ => [],
                }
            );
        return passed.Append(exit).SelectMany(one => one.PartsInFunction()).OfType<IInvocationOperation>();
    }

    /// <summary>Returns whether each caller of a helper tests its result, and then throws or rolls back.</summary>
    private bool IsAbortedByCallers(IOperation function) =>
        function is not IAnonymousFunctionOperation
        && function.Method() is { } method
        && source.UsesOf(method) is { Count: > 0 } calls
        && calls.TrueForAll(call =>
            call is IInvocationOperation && call.StatementsAfter().Take(1).Prepend(call.Statement()).Any(Aborts)
        );

    private static bool Aborts(IOperation statement) =>
        statement.PartsInFunction().Any(one => one is IThrowOperation || IsTransactionCall(one, "Rollback"));

    private static string LineOf(IOperation write) =>
        (write.Syntax.GetLocation().GetLineSpan().StartLinePosition.Line + 1).ToString(CultureInfo.InvariantCulture);
}
