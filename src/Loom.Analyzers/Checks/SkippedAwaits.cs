using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds the tasks that a workflow awaits only on some of its paths: under an <c>if</c>, after an early return, or in
/// the branch of a race that may lose. On the other paths the task runs on, and its failure goes unseen.
/// </summary>
internal sealed class SkippedAwaits(WorkflowCode code)
{
    private enum Outcome
    {
        GoesOn,
        Awaits,
        Leaves,
    }

    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            SymbolOf(operation) is { IsStatic: false } task
            && TaskFlow.HasTasks(operation.Type)
            && !IsLazy(operation)
            && RaceAround(operation, task) is { } race
        )
        {
            if (!IsAwaitedAfter(race, task, OriginOf(operation)))
            {
                yield return Rules.OutsideTask.At(operation, task.Name);
            }
        }
        else if (
            operation is IVariableDeclaratorOperation { Initializer.Value: var value } declared
            && IsSkipped(declared.Symbol, value)
        )
        {
            yield return Rules.Discarded.At(operation, isCertain: false, $"'{declared.Symbol.Name}' on some paths");
        }
        else if (
            operation is IInvocationOperation call
            && IsTask(call.Type)
            && TaskFlow.VariableOf(call) is ILocalSymbol list
            && IsLeftInList(call, list)
        )
        {
            yield return Rules.Discarded.At(operation, isCertain: false, $"'{list.Name}' on some paths");
        }
        else if (
            operation is ISimpleAssignmentOperation { Target: ILocalReferenceOperation last } write
            && IsOverwritten(last.Local, write)
        )
        {
            yield return Rules.Discarded.At(
                operation,
                isCertain: false,
                $"'{last.Local.Name}' before the next round replaces it"
            );
        }
    }

    private bool IsLeftInList(IInvocationOperation call, ILocalSymbol list)
    {
        IOperation? start = call.Ancestors().FirstOrDefault(one => IsDeclaredIn(list, one.Function()));
        return !IsTask(list.Type)
            && start is not null
            && OutcomeOf(start.StatementsAfter(), list) == Outcome.Leaves
            && code.Source.UsesOf(list).TrueForAll(use => use.Function() == start.Function())
            && HasEffect(call)
            && new TaskFlow(code.Source).IsAwaited(call);
    }

    private bool IsOverwritten(ILocalSymbol task, ISimpleAssignmentOperation write) =>
        IsTask(task.Type)
        && write.Parent is IExpressionStatementOperation
        && write
            .Loops()
            .Any(loop => !RepeatedNames.EndsLoop(write, loop) && code.Source.UsesOf(task).Count(loop.Contains) == 1)
        && HasEffect(write.Value);

    /// <summary>Returns the race with a branch that uses a task which that branch has not started, or null.</summary>
    private IOperation? RaceAround(IOperation use, ISymbol task)
    {
        IOperation? branch = use.Ancestors().FirstOrDefault(IsRaceBranch);
        if (
            branch is null
            || IsDeclaredIn(task, branch)
            || code.Source.UsesOf(task).Exists(one => branch.Contains(one) && TargetOf(one.Parent!) == one)
        )
        {
            return null;
        }

        return branch.PassedTo() ?? branch;
    }

    private bool IsRaceBranch(IOperation function) =>
        function is IAnonymousFunctionOperation && code.RoleOf(function) == FunctionRole.RaceBranch;

    /// <summary>Returns whether tasks come from a query, which starts them only where it is enumerated.</summary>
    private static bool IsLazy(IOperation tasks) => tasks.Type?.Name == "IEnumerable";

    private bool IsAwaitedAfter(IOperation race, ISymbol task, IOperation? origin)
    {
        if (IsJobCall(origin, "DelayAsync") || OutcomeOf(race.StatementsAfter(), task) == Outcome.Awaits)
        {
            return true;
        }

        // A workflow may give up on a wait, as after its last reminder. But a step would go on to have its effect.
        return origin is not null
            && !HasEffect(origin)
            && !MayTakeLaterSignal(origin)
            && code.Source.UsesOf(task).Exists(use => use.EndsAfter(race) && RaceAround(use, task) is null);
    }

    /// <summary>
    /// Returns whether the workflow waits for the same type of signal again, which an open wait would swallow.
    /// </summary>
    private bool MayTakeLaterSignal(IOperation wait) =>
        wait.Loops().Any()
        || code.CallersOf(wait.Function()).Count > 0
        || wait.StatementsAfter()
            .Where(one => !one.IsFunction())
            .SelectMany(SignalsOf)
            .Intersect(SignalsOf(wait), SymbolEqualityComparer.Default)
            .Any();

    private IEnumerable<ISymbol> SignalsOf(IOperation part) =>
        code.Reach(part)
            .OfType<IInvocationOperation>()
            .Where(one => IsJobCall(one, "WaitForSignalAsync", "OnSignal"))
            .SelectMany(one => one.TargetMethod.TypeArguments);

    private bool IsSkipped(ILocalSymbol task, IOperation value)
    {
        if (!IsTask(task.Type) || value.Unwrapped() is not IInvocationOperation || !HasEffect(value))
        {
            return false;
        }

        return code.Source.UsesOf(task).TrueForAll(use => use.Function() == value.Function())
            && new TaskFlow(code.Source).IsAwaited(value)
            && OutcomeOf(value.StatementsAfter(), task) != Outcome.Awaits;
    }

    private bool HasEffect(IOperation call) =>
        code.Reach(call).Any(one => IsJobCall(one, "StepAsync", "CallChildAsync"));

    private static Outcome OutcomeOf(IEnumerable<IOperation> statements, ISymbol task) =>
        statements.Select(one => OutcomeOf(one, task)).FirstOrDefault(one => one != Outcome.GoesOn);

    private static Outcome OutcomeOf(IOperation? statement, ISymbol task) =>
        statement switch
        {
            null => Outcome.GoesOn,

            // The job fails or is cancelled, which stops and undoes the task.
            IThrowOperation => Outcome.Awaits,
            IBlockOperation block => OutcomeOf(block.Operations, task),
            IConditionalOperation choice when !Uses(choice.Condition, task) => (
                OutcomeOf(choice.WhenTrue, task),
                OutcomeOf(choice.WhenFalse, task)
            ) switch
            {
                (Outcome.Leaves, _) or (_, Outcome.Leaves) => Outcome.Leaves,
                (Outcome.Awaits, Outcome.Awaits) => Outcome.Awaits,
                _ => Outcome.GoesOn,
            },
            _ when Uses(statement, task) => Outcome.Awaits,
            _ => statement
                .PartsInFunction()
                .Any(one => one.Kind == OperationKind.Return || IsJobCall(one, "ContinueAsNewAsync"))
                ? Outcome.Leaves
                : Outcome.GoesOn,
        };

    /// <summary>Returns whether code uses a task whichever way its conditional expressions go.</summary>
    private static bool Uses(IOperation? part, ISymbol task) =>
        part switch
        {
            null or IAnonymousFunctionOperation or ILocalFunctionOperation => false,
            IConditionalOperation { Type: not null } choice => Uses(choice.Condition, task)
                || (Uses(choice.WhenTrue, task) && Uses(choice.WhenFalse, task)),
            _ => AreSame(SymbolOf(part), task) || part.ChildOperations.Any(one => Uses(one, task)),
        };
}
