using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Replaces the ways to watch for a signal on the side with <c>OnSignal</c>.</summary>
internal static class SignalFixes
{
    private const string Title = "Use a handler for the signal";

    /// <summary>Turns a local function that is only <c>while (true) { … await signal … }</c> into a handler.</summary>
    public static IEnumerable<Fix> ReplaceListener(FixSite site, IInvocationOperation call)
    {
        if (
            DiscardFixes.DiscardOf(call) is not { } statement
            || site.Code.Source.CalleeOf(call)
                is not ILocalFunctionOperation { Body: { } body, Symbol.Parameters.IsEmpty: true } listener
            || body.Operations.FirstOrDefault() is not IWhileLoopOperation { Body: IBlockOperation round }
            || !DiscardFixes.IsEndless(listener)
        )
        {
            yield break;
        }

        List<IAwaitOperation> awaits = [.. body.Descendants().OfType<IAwaitOperation>()];
        if (awaits.Count == 1 && IsWaitWithoutKey(awaits[0].Operation) && awaits[0].Statement() == round.Operations[0])
        {
            string signal = site.NewVariable("signal");
            string wait = awaits[0].Syntax.Parent is ParenthesizedExpressionSyntax outer
                ? outer.ToString()
                : awaits[0].Syntax.ToString();
            string handler = round
                .Syntax.ToString()
                .Replace(wait, awaits[0].Parent is IExpressionStatementOperation ? $"_ = {signal}" : signal);
            yield return new Fix(Title)
                .Replace(
                    statement.Syntax,
                    $"{site.Job}.OnSignal<{site.TextOf(awaits[0].Type!)}>({signal} =>\n{handler});"
                )
                .Remove(listener.Syntax);
        }
    }

    /// <summary>Turns a wait that the workflow only polls into a list that a handler fills.</summary>
    public static IEnumerable<Fix> ReplacePolling(FixSite site)
    {
        if (
            site.Operation is not IPropertyReferenceOperation { Instance: ILocalReferenceOperation task }
            || OriginOf(task) is not { } wait
            || !IsWaitWithoutKey(wait)
            || FixSite.DeclarationOf(task) is not { } declaration
            || site.Code.Reach(wait.Root())
                .Any(one =>
                    one != wait
                    && IsJobCall(one, "WaitForSignalAsync")
                    && SymbolEqualityComparer.Default.Equals(one.Type, wait.Type)
                )
        )
        {
            yield break;
        }

        string name = task.Local.Name;
        string type = site.TextOf(FixSite.ResultOf(wait)!);
        Fix fix = new Fix(Title).Replace(
            declaration,
            $"List<{type}> {name} = [];\nusing IDisposable {site.NewVariable(name + "Handler")} = {site.Job}.OnSignal<{type}>({name}.Add);"
        );
        foreach (IOperation use in site.Code.Source.UsesOf(task.Local).Select(one => one.Parent!))
        {
            if (IsPoll(use))
            {
                // A handler runs only during a wait, and the poll may follow a step.
                fix.Replace(
                    use.Syntax,
                    $"await {site.Job}.WaitUntilAsync({site.NewCallName(name)}, () => {name}.Count > 0, TimeSpan.Zero)"
                );
            }
            else if (
                use is IAwaitOperation or IPropertyReferenceOperation { Property.Name: "Result" }
                && HasCome(use, task.Local)
            )
            {
                fix.Replace(use.Syntax.Parent as ParenthesizedExpressionSyntax ?? use.Syntax, $"{name}[0]");
            }
            else
            {
                yield break;
            }
        }

        yield return fix;
    }

    // A handler would also take the signals of other keys.
    private static bool IsWaitWithoutKey(IOperation call) =>
        IsJobCall(call, "WaitForSignalAsync")
        && ((IInvocationOperation)call).Argument("key") is { ConstantValue: { HasValue: true, Value: null } };

    private static bool IsPoll(IOperation? use) =>
        use is IPropertyReferenceOperation { Property.Name: "IsCompleted" or "IsCompletedSuccessfully" };

    private static bool HasCome(IOperation use, ISymbol task) =>
        use.Ancestors()
            .OfType<IConditionalOperation>()
            .Any(one => IsPoll(one.Condition) && Mentions(one.Condition, task) && one.WhenTrue.Contains(use));
}
