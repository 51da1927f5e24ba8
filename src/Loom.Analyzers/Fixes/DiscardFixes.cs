using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Lets a workflow await a task that it has discarded.</summary>
internal static class DiscardFixes
{
    private const string AwaitTitle = "Await it";

    public static IEnumerable<Fix> Of(FixSite site)
    {
        IOperation found = site.Operation;
        IOperation function = found.IsFunction() ? found : found.Function();
        if (function.PassedTo() is { TargetMethod.Name: "ForEach" } loop)
        {
            SyntaxNode items = (loop.Instance ?? loop.Arguments[0].Value).Syntax;
            bool returnsTask =
                function.Method()!.IsAsync
                || function.Syntax is LambdaExpressionSyntax { ExpressionBody: InvocationExpressionSyntax };
            string fanOut = $"await {site.Job}.FanOutAsync({site.NewCallName("each")}, {items}, {function.Syntax})";
            return returnsTask ? [new Fix("Use a fan-out").Replace(loop.Syntax, fanOut)] : [];
        }

        if (found is not IInvocationOperation call)
        {
            return ReturnTask(found);
        }

        // An await would stop the workflow at a loop that was meant to run beside it.
        bool runsBeside = site
            .Code.Reach(call)
            .Any(one =>
                one is IWhileLoopOperation or IForLoopOperation { Condition: null }
                || IsJobCall(one, "WaitForSignalAsync", "WaitUntilAsync")
            );
        return runsBeside && !IsDurableCall(call)
            ? SignalFixes.ReplaceListener(site, call).Concat(RaceAgainstRest(site, call))
            : Await(call);
    }

    /// <summary>
    /// Returns the statement <c>call;</c> or <c>_ = call;</c>, or null if the call is a part of another one.
    /// </summary>
    public static IOperation? DiscardOf(IOperation call) =>
        call.Consumer() switch
        {
            IExpressionStatementOperation { IsImplicit: false } statement => statement,
            IAssignmentOperation { Target: IDiscardOperation } discard => DiscardOf(discard),
            _ => null,
        };

    /// <summary>The callers then discard a task, and get a finding and a fix of their own.</summary>
    private static IEnumerable<Fix> ReturnTask(IOperation function)
    {
        Fix fix = new("Return a Task");
        if (function.Syntax.ChildNodes().OfType<PredefinedTypeSyntax>().FirstOrDefault() is { } returnType)
        {
            yield return fix.Replace(returnType, "Task");
        }
        else if (
            function.Syntax.Parent?.Parent?.Parent is VariableDeclarationSyntax { Type: var action }
            && function.IsFunction()
        )
        {
            yield return fix.Replace(
                action,
                action is GenericNameSyntax generic ? $"Func<{generic.TypeArgumentList.Arguments}, Task>" : "Func<Task>"
            );
        }
    }

    private static IEnumerable<Fix> Await(IInvocationOperation call)
    {
        if (TaskFlow.IsWrappedByMistake(call) || call.Parent is IExpressionStatementOperation { IsImplicit: true })
        {
            return [new Fix(AwaitTitle).Insert(call.Syntax.SpanStart, "await ")];
        }

        ISymbol? stored = TaskFlow.VariableOf(call);
        if (
            stored is not null
            && call.Consumer() is IAssignmentOperation write
            && SymbolOf(write.Target) is not null
            && IsTask(call.Type)
        )
        {
            return write.Parent == call.Statement()
                ? [new Fix(AwaitTitle).Insert(write.Parent.Syntax.Span.End, $"\nawait {stored.Name};")]
                : [];
        }

        if (stored is ILocalSymbol variable)
        {
            IOperation declared = call.Root()
                .Descendants()
                .Last(one => one.Parent is IBlockOperation && IsDeclaredIn(variable, one));
            IOperation last = declared.Parent!.ChildOperations.Last(one =>
                one == declared || (!one.IsFunction() && Fills(one, variable))
            );
            string[] forms = [variable.Name, $"Task.WhenAll({variable.Name})", $"Task.WhenAll({variable.Name}.Values)"];
            int end = last.Syntax.Span.End;
            if (call.Syntax.Span.End > end)
            {
                return [];
            }

            return forms.Select(tasks => new Fix(AwaitTitle).Insert(end, $"\nawait {tasks};"));
        }

        if (call.Ancestors().Prepend(call).FirstOrDefault(one => DiscardOf(one) is not null) is not { } value)
        {
            return [];
        }

        SyntaxNode statement = DiscardOf(value)!.Syntax;
        return
        [
            new Fix(AwaitTitle).Replace(statement, $"await {value.Syntax};"),
            new Fix(AwaitTitle).Replace(statement, $"await Task.WhenAll({value.Syntax});"),
        ];
    }

    private static bool Fills(IOperation statement, ISymbol list) =>
        statement.Descendants().Any(one => AreSame(list, PathOf(TargetOf(one)).FirstOrDefault()));

    /// <summary>
    /// Lets an endless loop race the rest of its function, which so stops the loop and sees its failure.
    /// </summary>
    private static IEnumerable<Fix> RaceAgainstRest(FixSite site, IInvocationOperation call)
    {
        if (
            DiscardOf(call) is not { } statement
            || statement.Parent?.Parent != call.Function()
            || site.Code.Source.CalleeOf(call) is not { } loop
            || !IsEndless(loop)
        )
        {
            yield break;
        }

        // A branch cannot continue as new.
        List<IOperation> rest = [.. statement.StatementsAfter().Where(one => !one.IsFunction() && !one.IsImplicit)];
        if (
            rest.Count > 0
            && !rest.SelectMany(one => site.Code.Reach(one)).Any(one => IsJobCall(one, "ContinueAsNewAsync"))
        )
        {
            yield return new Fix("Race it against the rest of this function")
                .Replace(
                    statement.Syntax,
                    $"await {site.Job}.RaceAsync({site.NewCallName("race")}, () => {call.Syntax}, async () =>\n{{"
                )
                .Insert(rest.Last().Syntax.Span.End, "\n});");
        }
    }

    public static bool IsEndless(IOperation function) =>
        function.ChildOperations.FirstOrDefault()?.Syntax is BlockSyntax body
        && function.SemanticModel!.AnalyzeControlFlow(body) is { EndPointIsReachable: false, ExitPoints.IsEmpty: true };
}
