using System.Collections.Immutable;
using System.Composition;
using Loom.Analyzers.Checks;
using Loom.Analyzers.Transactions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CodeActions;
using Microsoft.CodeAnalysis.CodeFixes;

namespace Loom.Analyzers.Fixes;

/// <summary>
/// Offers the code fixes for a finding of <see cref="WorkflowAnalyzer"/> or <see cref="TransactionAnalyzer"/>. A fix
/// is offered only for code whose meaning is clear, and only if its result compiles.
/// </summary>
[ExportCodeFixProvider(LanguageNames.CSharp), Shared]
public sealed class CodeFixes : CodeFixProvider
{
    private static readonly Dictionary<string, Func<FixSite, IEnumerable<Fix>>> FixesByRule = new()
    {
        [Rules.Time.Id] = MemberFixes.Replace,
        [Rules.Random.Id] = MemberFixes.Replace,
        [Rules.Delay.Id] = MemberFixes.Replace,
        [Rules.Blocking.Id] = MemberFixes.Replace,
        [Rules.Effect.Id] = MemberFixes.MoveIntoStep,
        [Rules.Logging.Id] = MemberFixes.UseJobsLogger,
        [Rules.SwallowedCancel.Id] = CatchFixes.OfCatchAll,
        [Rules.Race.Id] = RaceFixes.Of,
        [Rules.Discarded.Id] = DiscardFixes.Of,
        [Rules.CleanUp.Id] = CatchFixes.OfCleanUp,
        [Rules.Captured.Id] = InputFixes.PassAsInput,
        [Rules.Polling.Id] = SignalFixes.ReplacePolling,
        [Rules.HiddenFailure.Id] = CatchFixes.CatchFailure,
        [Rules.ServiceValue.Id] = InputFixes.RecordValue,
        [Rules.SkippedUndo.Id] = CatchFixes.RunUndos,
        [TransactionRules.EarlyReturn.Id] = TransactionFixes.OfEarlyReturn,
        [TransactionRules.OutsideObject.Id] = TransactionFixes.ReadInside,
        [TransactionRules.AssignmentAsResult.Id] = UpdateFixes.ReturnRecord,
        [TransactionRules.StaleCopy.Id] = UpdateFixes.ReplacePut,
        [TransactionRules.KeptState.Id] = TransactionFixes.Reset,
    };

    public override ImmutableArray<string> FixableDiagnosticIds => [.. FixesByRule.Keys];

    /// <summary>
    /// Returns null, so that there is no "fix all". Each new step or id needs a name that the author should review.
    /// </summary>
    public override FixAllProvider? GetFixAllProvider() => null;

    public override async Task RegisterCodeFixesAsync(CodeFixContext context)
    {
        CancellationToken token = context.CancellationToken;
        SemanticModel? model = await context.Document.GetSemanticModelAsync(token).ConfigureAwait(false);
        if (model is null || FixSite.At(model, context.Span, token) is not { } site)
        {
            return;
        }

        int errors = await CountErrorsAsync(context.Document, token).ConfigureAwait(false);
        foreach (Diagnostic finding in context.Diagnostics)
        {
            HashSet<string> offered = [];
            foreach (Fix fix in FixesByRule[finding.Id](site).Where(one => !offered.Contains(one.Title)))
            {
                Document changed = await fix.ApplyAsync(context.Document, token).ConfigureAwait(false);
                if (await CountErrorsAsync(changed, token).ConfigureAwait(false) <= errors)
                {
                    offered.Add(fix.Title);
                    context.RegisterCodeFix(
                        CodeAction.Create(fix.Title, _ => Task.FromResult(changed), fix.Title),
                        finding
                    );
                }
            }
        }
    }

    private static async Task<int> CountErrorsAsync(Document document, CancellationToken token)
    {
        SemanticModel? model = await document.GetSemanticModelAsync(token).ConfigureAwait(false);
        return model!
            .GetDiagnostics(cancellationToken: token)
            .Count(one => one.DefaultSeverity == DiagnosticSeverity.Error);
    }
}
