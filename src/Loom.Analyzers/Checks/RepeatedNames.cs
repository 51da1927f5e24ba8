using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a call with a constant name that runs once for each round of a loop, or each item of a fan-out.
/// </summary>
internal sealed class RepeatedNames(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            IsJobCall(operation, "StepAsync", "DelayAsync", "CallChildAsync", "NewGuid")
            && ((IInvocationOperation)operation).Argument("name") is { } name
            && RepeaterOf(operation, name, []) is { } repeater
        )
        {
            // Such a loop may meet the same item twice, as when a signal is sent again.
            bool hasRounds = repeater is IWhileLoopOperation or IForLoopOperation;
            yield return Rules.RepeatedName.At(name, hasRounds ? "the number of the round" : "the item's id");
        }
    }

    public static bool IsCalledForEachItem(IOperation function) =>
        function.PassedTo() is { } call
        && (
            IsJobCall(call, "FanOutAsync")
                ? call.Argument("items") is not null
                : call.TargetMethod.Name is "Select" or "SelectMany" or "ConvertAll" or "ForEach"
        );

    /// <summary>Returns whether a loop has no further round after a call, whether the call fails or not.</summary>
    public static bool EndsLoop(IOperation call, ILoopOperation loop)
    {
        bool isRetried = call.Ancestors()
            .TakeWhile(one => one != loop)
            .OfType<ITryOperation>()
            .Any(one => one.Body.Contains(call) && !one.Catches.IsEmpty);
        return !isRetried
            && call.StatementsAfter()
                .Prepend(call.Statement())
                .TakeWhile(loop.Contains)
                .Any(one =>
                    one switch
                    {
                        IReturnOperation or IThrowOperation => one.Kind != OperationKind.YieldReturn,
                        IBranchOperation { BranchKind: BranchKind.Break } jump => jump.GetCorrespondingOperation()
                            == loop,
                        IExpressionStatementOperation { Operation: IAwaitOperation wait } => IsJobCall(
                            wait.Operation,
                            "ContinueAsNewAsync"
                        ),
                        _ => false,
                    }
                );
    }

    /// <summary>
    /// Returns the loop or function that repeats a call under one name, or null. It follows the call outwards through
    /// the callers of its helper, and its name through their arguments.
    /// </summary>
    private IOperation? RepeaterOf(IOperation site, IOperation name, HashSet<IOperation> seen)
    {
        IParameterSymbol? parameter = (name as IParameterReferenceOperation)?.Parameter;
        if (
            (parameter is null && !name.ConstantValue.HasValue)
            || WorkflowCode.IsWholeWorkflow(site)
            || !seen.Add(site)
        )
        {
            return null;
        }

        if (IsCalledForEachItem(site) && site is not IInvocationOperation)
        {
            return site;
        }

        if (site.Loops().FirstOrDefault(loop => !EndsLoop(site, loop) && !IsGuarded(site, loop)) is { } repeating)
        {
            return repeating;
        }

        IOperation function = site.Function();
        if (IsGuarded(site, function))
        {
            return null;
        }

        if (function is IAnonymousFunctionOperation)
        {
            return AreSame(parameter?.ContainingSymbol, function.Method()) ? null : RepeaterOf(function, name, seen);
        }

        return code.CallersOf(function)
            .Select(caller =>
                (parameter is null ? name : (caller as IInvocationOperation)?.Argument(parameter.Name)) is { } passed
                    ? RepeaterOf(caller, passed, seen)
                    : null
            )
            .FirstOrDefault(one => one is not null);
    }

    /// <summary>
    /// Returns whether a call may run in only one round: it depends on a flag, a counter or the case of a switch.
    /// </summary>
    private bool IsGuarded(IOperation call, IOperation scope) =>
        call.Ancestors()
            .TakeWhile(one => one != scope)
            .Any(one =>
                one switch
                {
                    IConditionalOperation choice => !choice.Condition.Contains(call)
                        && choice.Condition.DescendantsAndSelf().Any(MayPickOneRound),
                    ICatchClauseOperation => CleanUps.LeadsToThrow(call, one),
                    _ => one is ISwitchCaseOperation or ISwitchExpressionArmOperation,
                }
            );

    private bool MayPickOneRound(IOperation part) =>
        part is IBinaryOperation { OperatorKind: BinaryOperatorKind.Equals }
        || (SymbolOf(part) is { } variable && code.Source.UsesOf(variable).Exists(use => TargetOf(use.Parent!) == use));
}
