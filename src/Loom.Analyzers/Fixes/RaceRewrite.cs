using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Fixes;

/// <summary>Rewrites a <c>Task.WhenAny</c> over listed tasks, and the code that asks which of them has won.</summary>
/// <remarks>
/// A task moves into its branch if the workflow needs it only where it has won. One that the workflow also awaits after
/// it has lost, like an approval after a reminder, stays outside and runs on.
/// </remarks>
internal sealed class RaceRewrite(FixSite site, IInvocationOperation call, List<IOperation> tasks)
{
    private readonly Fix fix = new(RaceFixes.Title);

    /// <summary>The expressions that compare the winner with one of the tasks.</summary>
    private readonly Dictionary<IOperation, (int Index, bool IsEqual)> tests = [];

    /// <summary>
    /// Returns null if the workflow uses the tasks or the winner in a way whose meaning could change.
    /// </summary>
    public Fix? ToFix()
    {
        IOperation? winner = IsTaskCall(call, "WaitAny") ? call : call.Parent as IAwaitOperation;
        if (winner is null)
        {
            return null;
        }

        IVariableDeclaratorOperation? variable =
            winner == call ? null : winner.Consumer()?.Parent as IVariableDeclaratorOperation;
        List<IOperation> uses = variable is null ? [winner] : site.Code.Source.UsesOf(variable.Symbol);
        uses.ForEach(NoteTest);
        bool isPolled = winner.Parent is IExpressionStatementOperation && RewritePolls(site.NewVariable("winner"));
        List<string?> branches = tasks.ConvertAll(BranchOf);
        if (branches.Contains(null))
        {
            return null;
        }

        string race = $"await {site.Job}.RaceAsync({site.NewCallName("race")}, {string.Join(", ", branches)})";
        if (isPolled)
        {
            return fix.Replace(winner.Syntax, $"var {site.NewVariable("winner")} = {race}");
        }

        if (variable is null)
        {
            return RewriteWinner(winner, $"({race})", race) ? fix : null;
        }

        fix.Replace(variable.Parent!.Syntax, $"var {variable.Symbol.Name} = {race}");
        return uses.TrueForAll(use => RewriteWinner(use, variable.Symbol.Name, statement: null)) ? fix : null;
    }

    private void NoteTest(IOperation winner)
    {
        if (winner.Consumer() is IBinaryOperation { Parent: IConditionalOperation or IWhileLoopOperation } test)
        {
            IOperation other = test.ChildOperations.First(one => !one.Contains(winner)).Unwrapped();
            int index = tasks.FindIndex(task => AreSame(SymbolOf(task), SymbolOf(other)));
            if (index >= 0)
            {
                tests[test] = (index, test.OperatorKind == BinaryOperatorKind.Equals);
            }
        }
    }

    /// <summary>
    /// Takes <c>task.IsCompleted</c> in the statement after the race for the question whether that task has won.
    /// </summary>
    /// <returns>Whether there is such a test.</returns>
    private bool RewritePolls(string winner)
    {
        IEnumerable<IOperation> conditions = call.StatementsAfter()
            .Take(1)
            .SelectMany(one => one.PartsInFunction())
            .OfType<IConditionalOperation>()
            .Select(one => one.Condition);
        foreach (IOperation condition in conditions)
        {
            IOperation poll = (condition as IUnaryOperation)?.Operand ?? condition;
            int index = tasks.FindIndex(task => Mentions(poll, SymbolOf(task)));
            if (poll is IPropertyReferenceOperation { Property.Name: "IsCompleted" } && index >= 0)
            {
                tests[poll] = (index, true);
                tests[condition] = (index, poll == condition);
                fix.Replace(condition.Syntax, $"{winner}.Index {(poll == condition ? "==" : "!=")} {index}");
            }
        }

        return tests.Count > 0;
    }

    private bool RewriteWinner(IOperation winner, string value, string? statement)
    {
        IOperation use = winner.Consumer()!;
        if (tests.TryGetValue(use, out (int Index, bool IsEqual) test))
        {
            fix.Replace(use.Syntax, $"{value}.Index {(test.IsEqual ? "==" : "!=")} {test.Index}");
        }
        else if (use is IExpressionStatementOperation || winner == call)
        {
            fix.Replace(winner.Syntax, use is IExpressionStatementOperation ? statement! : $"{value}.Index");
        }
        else if (TakesResult(use))
        {
            ReplaceResult(use, $"{value}.Value", statement);
        }
        else
        {
            return false;
        }

        return true;
    }

    /// <summary>
    /// Returns the function for a task, and rewrites the other uses of that task. Returns null if it cannot.
    /// </summary>
    private string? BranchOf(IOperation task)
    {
        if (task is not ILocalReferenceOperation { Local: var local })
        {
            return task is IInvocationOperation ? $"() => {task.Syntax}" : null;
        }

        List<IOperation> uses =
        [
            .. site
                .Code.Source.UsesOf(local)
                .Where(one => one != task)
                .Select(one => one.Consumer()!)
                .Where(one => !tests.ContainsKey(one)),
        ];
        if (!uses.TrueForAll(TakesResult) || OriginOf(task) is not IInvocationOperation start)
        {
            return null;
        }

        bool isUsedAsLoser = !uses.TrueForAll(use => WinnersAt(use).SequenceEqual([tasks.IndexOf(task)]));
        if (isUsedAsLoser || !StartsWithRace(start))
        {
            bool isAwaitedAgain = isUsedAsLoser && uses.TrueForAll(use => use is IAwaitOperation);
            return isAwaitedAgain || IsJobCall(start, "DelayAsync") ? $"() => {local.Name}" : null;
        }

        if (FixSite.DeclarationOf(task) is not { } declaration)
        {
            return null;
        }

        uses.ForEach(use => ReplaceResult(use, local.Name, statement: null));
        if (uses.TrueForAll(use => use.Parent is IExpressionStatementOperation))
        {
            fix.Remove(declaration);
            return $"() => {start.Syntax}";
        }

        fix.Replace(declaration, $"{site.TextOf(FixSite.ResultOf(task)!)} {local.Name} = default!;");
        return $"async () => {local.Name} = await {start.Syntax}";
    }

    // The race throws the failure of its winner, so a try around only the later await would no longer catch it.
    private bool TakesResult(IOperation use) =>
        use is IAwaitOperation or IPropertyReferenceOperation { Property.Name: "Result" }
        && use.Ancestors().OfType<ITryOperation>().All(attempt => attempt.Body.Contains(call));

    private void ReplaceResult(IOperation use, string value, string? statement)
    {
        if (use.Parent is not IExpressionStatementOperation line)
        {
            fix.Replace(use.Syntax.Parent as ParenthesizedExpressionSyntax ?? use.Syntax, value);
        }
        else if (statement is not null)
        {
            fix.Replace(use.Syntax, statement);
        }
        else if (line.Parent is IBlockOperation)
        {
            fix.Remove(line.Syntax);
        }
        else
        {
            fix.Replace(line.Syntax, "{ }");
        }
    }

    /// <summary>
    /// Returns whether only declarations lie between the start of a task and the race, so that it may start there.
    /// </summary>
    private bool StartsWithRace(IOperation start) =>
        start.Statement().Parent == call.Statement().Parent
        && call.Statement() is not ILoopOperation
        && start
            .StatementsAfter()
            .TakeWhile(one => one != call.Statement())
            .All(one =>
                one is IVariableDeclarationGroupOperation && !one.PartsInFunction().Any(part => part is IAwaitOperation)
            );

    /// <summary>Returns the indexes of the tasks that may have won where an operation runs.</summary>
    private IEnumerable<int> WinnersAt(IOperation use) =>
        Enumerable
            .Range(0, tasks.Count)
            .Where(winner =>
                tests.All(test =>
                    test.Key.Parent is not IConditionalOperation choice
                    || CanReach(use, choice, isTrue: (winner == test.Value.Index) == test.Value.IsEqual)
                )
            );

    private static bool CanReach(IOperation use, IConditionalOperation choice, bool isTrue)
    {
        IOperation? taken = isTrue ? choice.WhenTrue : choice.WhenFalse;
        if (choice.Contains(use))
        {
            return taken?.Contains(use) == true;
        }

        bool leaves =
            taken?.Syntax is StatementSyntax block
            && !choice.SemanticModel!.AnalyzeControlFlow(block).EndPointIsReachable;
        return !(leaves && use.EndsAfter(choice) && choice.Statement().Parent!.Contains(use));
    }
}
