using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using Microsoft.CodeAnalysis.Text;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Fixes how a workflow handles failures and cancels.</summary>
internal static class CatchFixes
{
    private const string CleanUpTitle = "Run it as a clean-up, also after a cancel";
    private const string FallbackTitle = "Run this block only after a failure, and not after a cancel";
    private const string FilterTitle = "Run this block after a failure or a cancel, and not after a bug";

    public static IEnumerable<Fix> OfCatchAll(FixSite site)
    {
        CatchClauseSyntax clause = (CatchClauseSyntax)site.Operation.Syntax;
        return site.Code.MayCallJob(site.Operation)
            ? [LetBugsPass(new Fix(FilterTitle), clause)]
            : LetCancelPass(clause);
    }

    /// <summary>Lets a block that has given up end with an exception, so that the job is undone.</summary>
    public static IEnumerable<Fix> RunUndos(FixSite site)
    {
        const string Reason = "(\"The workflow has given up after a failure.\");";
        IOperation block = site.Operation;
        BlockSyntax? braces = (block.Syntax as CatchClauseSyntax)?.Block ?? block.Syntax as BlockSyntax;
        if (braces is null && block is not IReturnOperation)
        {
            yield break;
        }

        yield return EndWith(
            block is ICatchClauseOperation ? "throw;" : $"throw new JobFailedException{Reason}",
            "Run the undos, and end the job as dead"
        );
        yield return EndWith($"throw new JobCanceledException{Reason}", "Run the undos, and end the job as cancelled");

        Fix EndWith(string statement, string title)
        {
            Fix fix = new(title);
            List<IReturnOperation> returns = [.. SkippedUndos.ReturnsOf(block)];
            returns.ForEach(exit => fix.Replace(exit.Syntax, statement));
            return returns.Count > 0 ? fix : fix.Insert(braces!.CloseBraceToken.SpanStart, statement + "\n");
        }
    }

    public static IEnumerable<Fix> OfCleanUp(FixSite site)
    {
        CleanUps cleanUps = new(site.Code);
        IOperation call = site.Operation;
        IOperation block = call.Ancestors().First(one => cleanUps.ExposedCallsOf(one).Contains(call));
        IEnumerable<Fix> fixes = Wrap(site, block, cleanUps.ExposedCallsOf(block).Last());
        if (CancelCatches.GetsBugs(block))
        {
            fixes = fixes.Select(fix => LetBugsPass(fix, (CatchClauseSyntax)block.Syntax));
        }

        // Only the author knows whether a block that goes on is a fallback. Most are, so that fix comes first.
        bool mayBeFallback =
            block is ICatchClauseOperation clause
            && CancelCatches.IsCatchAll(clause.ExceptionType)
            && !CleanUps.LeadsToThrow(call, block);
        return mayBeFallback ? LetCancelPass((CatchClauseSyntax)block.Syntax).Concat(fixes) : fixes;
    }

    /// <summary>
    /// Replaces <c>SuppressThrowing</c>, or a <c>ContinueWith</c> that ignores its task, with a catch.
    /// </summary>
    public static IEnumerable<Fix> CatchFailure(FixSite site)
    {
        if (
            site.Operation is not IInvocationOperation { Instance: { } task } call
            || call.Statement() is not IExpressionStatementOperation { Operation: IAwaitOperation } statement
        )
        {
            yield break;
        }

        bool isAlone = call.Ancestors()
            .TakeWhile(one => one != statement)
            .All(one =>
                one is IAwaitOperation or IArgumentOperation or IInvocationOperation { TargetMethod.Name: "Unwrap" }
            );
        string? next =
            call.Arguments.Length != 1
                ? null
                : call.Arguments[0].Value.Unwrapped() switch
                {
                    _ when IsTaskCall(call, "ConfigureAwait") => "",
                    IAnonymousFunctionOperation
                    {
                        Syntax: LambdaExpressionSyntax { ExpressionBody: { } body },
                        Symbol: var lambda
                    } => IsTask(lambda.ReturnType) && !lambda.IsAsync ? $"\nawait {body};" : $"\n{body};",
                    IAnonymousFunctionOperation { Body: var body }
                        when !body.PartsInFunction().Any(one => one is IReturnOperation { IsImplicit: false }) =>
                        $"\n{body.Syntax}",
                    _ => null,
                };
        if (isAlone && next is not null)
        {
            yield return new Fix("Await it, and catch its failure").Replace(
                statement.Syntax,
                $"try\n{{\nawait {task.Syntax};\n}}\ncatch (StepFailedException)\n{{\n}}{next}"
            );
        }
    }

    private static Fix LetBugsPass(Fix fix, CatchClauseSyntax clause)
    {
        string name = clause.Declaration?.Identifier.Text is { Length: > 0 } own ? own : UnusedName(clause);
        int start = clause.CatchKeyword.Span.End;
        return fix.Replace(
            TextSpan.FromBounds(start, clause.Declaration?.Span.End ?? start),
            $" (Exception {name}) when ({name} is {CatchRules.FailureOrCancel})"
        );
    }

    private static string UnusedName(SyntaxNode place)
    {
        SyntaxNode member = place.FirstAncestorOrSelf<MemberDeclarationSyntax>() ?? place;
        HashSet<string> used = [.. member.DescendantTokens().Select(token => token.Text)];
        return Enumerable.Range(2, used.Count).Select(number => $"e{number}").Prepend("e").First(used.Add);
    }

    private static IEnumerable<Fix> LetCancelPass(CatchClauseSyntax clause)
    {
        yield return clause.Declaration is null
            ? new Fix(FallbackTitle).Insert(clause.CatchKeyword.Span.End, " (StepFailedException)")
            : new Fix(FallbackTitle).Replace(clause.Declaration.Type, "StepFailedException");

        // An earlier block may catch StepFailedException already.
        yield return new Fix(FallbackTitle).Insert(clause.SpanStart, "catch (JobCanceledException)\n{\nthrow;\n}\n");
    }

    /// <summary>
    /// Tries one clean-up for all calls of the block, then one for the first statement, and then one for the first
    /// call.
    /// </summary>
    private static IEnumerable<Fix> Wrap(FixSite site, IOperation block, IOperation lastCall)
    {
        IOperation call = site.Operation;
        string start = $"{site.Job}.CleanUpAsync({site.NewCallName("clean-up")}, ";
        IOperation first = call.Ancestors()
            .TakeWhile(one => one != block)
            .LastOrDefault(one => one.Parent is IBlockOperation)
            ?? call.Statement();
        IOperation[] all =
        [
            .. first
                .Parent!.ChildOperations.SkipWhile(one => one != first)
                .TakeWhile(one => !one.EndsAfter(lastCall) || one.Contains(lastCall)),
        ];
        Fix Single() => new Fix(CleanUpTitle).Replace(call.Syntax, $"{start}() => {call.Syntax})");
        if (call == lastCall && call.Parent is IAwaitOperation && call.Parent.Parent == first)
        {
            yield return Single();
        }

        // A clean-up must also await the tasks that it starts, and that may happen further down.
        IOperation[] rest =
        [
            .. first
                .Parent.ChildOperations.SkipWhile(one => one != first)
                .TakeWhile(one => one is not (IThrowOperation or IReturnOperation)),
        ];
        bool storesTasks = all.SelectMany(one => one.PartsInFunction())
            .Any(one =>
                one is IInvocationOperation && site.Code.MayCallJob(one) && TaskFlow.VariableOf(one) is not null
            );
        IOperation[][] ranges = storesTasks ? [rest] : [all, [call.Statement()]];
        foreach (IOperation[] statements in ranges.Where(CanMove))
        {
            yield return Wrap(site, statements, start);
        }

        yield return Single();
    }

    private static bool CanMove(IOperation[] statements) =>
        statements.Length > 0
        && !statements[0].IsImplicit
        && !statements
            .SelectMany(one => one.PartsInFunction())
            .Any(one => one is IReturnOperation or IThrowOperation || IsJobCall(one, "ContinueAsNewAsync"));

    private static Fix Wrap(FixSite site, IOperation[] statements, string start)
    {
        Fix fix = new(CleanUpTitle);
        IOperation last = statements.Last();
        string declarations = "";

        // A variable that the rest of the block reads must be declared outside of the new function.
        foreach (
            IVariableDeclarationOperation line in statements
                .OfType<IVariableDeclarationGroupOperation>()
                .SelectMany(one => one.Declarations)
        )
        {
            IVariableDeclaratorOperation variable = line.Declarators[0];
            if (site.Code.Source.UsesOf(variable.Symbol).Exists(use => use.EndsAfter(last)))
            {
                declarations += $"{site.TextOf(variable.Symbol.Type)} {variable.Symbol.Name} = default!;\n";
                fix.Replace(TextSpan.FromBounds(line.Syntax.SpanStart, variable.Syntax.SpanStart), "");
            }
        }

        return fix.Insert(statements[0].Syntax.SpanStart, $"{declarations}await {start}async () =>\n{{\n")
            .Insert(last.Syntax.Span.End, "\n});");
    }
}
