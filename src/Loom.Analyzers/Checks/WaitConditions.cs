using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>Finds a <c>WaitUntilAsync</c> that does not end on time, or whose timeout passes for a success.</summary>
internal sealed class WaitConditions(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            operation is not IInvocationOperation wait
            || !IsJobCall(wait, "WaitUntilAsync")
            || code.Source.BodyOf(wait.Argument("condition")) is not { } condition
        )
        {
            yield break;
        }

        List<IOperation> parts = [.. code.Reach(condition)];
        if (
            parts.Exists(one =>
                one is IPropertyReferenceOperation { Property.Name: "UtcNow" } read && IsContext(read.Instance?.Type)
            )
        )
        {
            yield return Rules.TimeInCondition.At(wait.Argument("condition")!);
        }

        if (
            wait.Parent is IAwaitOperation { Parent: IExpressionStatementOperation }
            && wait.Argument("timeout") is { } timeout
            && SymbolOf(timeout)?.Name != "InfiniteTimeSpan"
            && !IsCheckedAgain(wait, parts)
        )
        {
            yield return Rules.IgnoredTimeout.At(wait);
        }
    }

    private bool IsCheckedAgain(IOperation wait, List<IOperation> condition)
    {
        List<List<ISymbol>> all =
        [
            .. condition.Where(one => SymbolOf(one) is { IsStatic: false }).Select(WithMembers).Select(PathOf),
        ];

        // A limit that the condition compares with says nothing about how the wait has ended.
        List<List<ISymbol>> changing = all.FindAll(path => code.Source.WritesOf(path).Any());
        IEnumerable<IOperation> laterReads =
            from path in changing.Count > 0 ? changing : all
            from use in code.Source.UsesOf(path[0])
            where Reads(use, path) && !code.RunsOnlyIn(use, FunctionRole.Condition, FunctionRole.SignalHandler)
            where code.CallsLeadingTo(use).Exists(site => site.MayFollow(wait))
            select use;
        return laterReads.Any();
    }
}
