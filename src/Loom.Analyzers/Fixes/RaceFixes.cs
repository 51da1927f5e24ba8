using System.Collections.Immutable;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using Microsoft.CodeAnalysis.Text;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Replaces <c>Task.WhenAny</c> and its relatives with a race or a fan-out.</summary>
internal static class RaceFixes
{
    public const string Title = "Use a race, which stops its losers";

    public static IEnumerable<Fix> Of(FixSite site)
    {
        if (site.Operation is not IInvocationOperation call || !IsTaskCall(call, "WhenAny", "WaitAny", "WhenEach"))
        {
            return [];
        }

        List<IOperation> tasks =
        [
            .. call.Arguments.SelectMany(one => ElementsOf(one.Value.Unwrapped())).Select(one => one.Unwrapped()),
        ];
        bool areListed = tasks.TrueForAll(one => IsTask(one.Type));
        Fix? fix = call.TargetMethod.Name switch
        {
            "WhenEach" => FanOut(
                site,
                call,
                areListed ? $"[{string.Join(", ", tasks.Select(one => one.Syntax))}]" : tasks[0].Syntax.ToString()
            ),
            _ when areListed => new RaceRewrite(site, call, tasks).ToFix(),
            _ => RaceOverQuery(site, call, tasks[0]),
        };
        return fix is null ? [] : [fix];
    }

    private static ImmutableArray<IOperation> ElementsOf(IOperation argument) =>
        argument switch
        {
            IArrayCreationOperation { Initializer: { } array } => array.ElementValues,
            ICollectionExpressionOperation list when !list.Elements.OfType<ISpreadOperation>().Any() => list.Elements,
            _ => [argument],
        };

    /// <summary>Rewrites <c>await await Task.WhenAny(items.Select(item => call))</c>.</summary>
    private static Fix? RaceOverQuery(FixSite site, IInvocationOperation call, IOperation tasks)
    {
        if (
            call.Parent is not IAwaitOperation first
            || first.Parent is not (IAwaitOperation or IExpressionStatementOperation)
            || tasks is not IInvocationOperation { TargetMethod.Name: "Select" } query
            || query.Argument("selector")
                is not IAnonymousFunctionOperation { Syntax: SimpleLambdaExpressionSyntax lambda, Symbol: var selector }
        )
        {
            return null;
        }

        string branch =
            $"new Func<{site.TextOf(selector.ReturnType)}>({(selector.IsAsync ? "async " : "")}() => {lambda.Body})";
        string race =
            $"await {site.Job}.RaceAsync({site.NewCallName("race")}, {query.Receiver()!.Syntax}.Select({lambda.Parameter} => {branch}))";
        IOperation whole = first.Parent as IAwaitOperation ?? first;
        return new Fix(Title).Replace(
            whole.Syntax,
            whole.Parent is IExpressionStatementOperation ? race : $"({race}).Value"
        );
    }

    /// <summary>Rewrites a loop over <c>Task.WhenEach</c> whose body begins by awaiting its task.</summary>
    private static Fix? FanOut(FixSite site, IInvocationOperation call, string tasks)
    {
        if (
            call.Consumer() is not IForEachLoopOperation { Body: IBlockOperation body, Locals.Length: 1 } loop
            || body.PartsInFunction().Any(one => one is IReturnOperation)
        )
        {
            return null;
        }

        // All branches start at once. So in "sum += await task", each would read the sum before any has added to it.
        ILocalSymbol task = loop.Locals[0];
        IAwaitOperation? first = body
            .Operations.FirstOrDefault()
            ?.PartsInFunction()
            .OfType<IAwaitOperation>()
            .FirstOrDefault(one => AreSame(SymbolOf(one.Operation), task));
        if (first is null || first.Statement().Parent != body)
        {
            return null;
        }

        bool comesFirst = first.Consumer() is IVariableInitializerOperation or IExpressionStatementOperation;
        return new Fix("Use a fan-out")
            .Replace(
                TextSpan.FromBounds(loop.Syntax.SpanStart, body.Syntax.SpanStart + 1),
                $"await {site.Job}.FanOutAsync({site.NewCallName("each")}, {tasks}, async {task.Name} =>\n{{{(comesFirst ? "" : $"\nawait {task.Name};")}"
            )
            .Insert(body.Syntax.Span.End, ");");
    }
}
