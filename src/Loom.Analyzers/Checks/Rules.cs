using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Checks;

/// <summary>
/// The errors and warnings about workflows. docs/reference/analyzers.md explains each one. Users suppress
/// them by id, so never change an id.
/// </summary>
internal static class Rules
{
    public static readonly DiagnosticDescriptor Time = Warning(
        1,
        "A workflow reads the clock",
        "{0} gives another time in each replay. Use job.UtcNow."
    );

    public static readonly DiagnosticDescriptor Random = Warning(
        2,
        "A workflow makes a random value",
        "{0} gives another value in each replay. Use job.NewGuid, or return the value from a step."
    );

    public static readonly DiagnosticDescriptor Delay = Warning(
        3,
        "A workflow uses a timer of its process",
        "{0} does not outlive a restart, and Loom cannot see it. Use job.DelayAsync. To limit the time of a call, let job.RaceAsync race it against that delay."
    );

    public static readonly DiagnosticDescriptor Blocking = Warning(
        4,
        "A workflow blocks",
        "{0} blocks the workflow, so the call that it waits for can never end. Await it."
    );

    public static readonly DiagnosticDescriptor Effect = Warning(
        5,
        "A workflow does I/O outside of a step",
        "{0} runs again in each replay, and may give another result. Move it into job.StepAsync."
    );

    public static readonly DiagnosticDescriptor Logging = Warning(
        6,
        "A workflow logs in each replay",
        "{0} logs again in each replay. Use job.Logger."
    );

    public static readonly DiagnosticDescriptor StepSetsVariable = Error(
        7,
        "A step sets a variable of its workflow",
        "This step's change of '{0}' is lost, because {1}. Return the value from the step, or make the change in the workflow."
    );

    public static readonly DiagnosticDescriptor Leak = Warning(
        8,
        "A workflow holds a resource across a call of its job",
        "{0} is never released if the job leaves its worker to wait. Hold it inside one step, or give the job an OrderKey."
    );

    public static readonly DiagnosticDescriptor SwallowedCancel = Warning(
        9,
        "A workflow catches each exception",
        "This block also catches {0}"
    );

    public static readonly DiagnosticDescriptor WrongCatch = Warning(
        10,
        "A workflow expects the exception of a step",
        "A call of the job throws only StepFailedException, without an inner exception, or JobCanceledException after a cancel. Write: {0}."
    );

    public static readonly DiagnosticDescriptor NumberedSteps = Warning(
        11,
        "A workflow numbers its steps over a list that may change",
        "'{0}' may have another order in a replay, and a number then stands for another item. Return the list from a step, and loop over that result."
    );

    public static readonly DiagnosticDescriptor Race = Error(
        12,
        "A workflow races tasks itself",
        "{0} does not stop the losers, and hides failures. Use job.RaceAsync, and start each call inside its branch. Give a step that may lose an undo that does not take its result, or MayStayUnfinished if it only reads. To handle every result as it comes, use job.FanOutAsync."
    );

    public static readonly DiagnosticDescriptor Discarded = Error(
        13,
        "A workflow discards a task",
        "Nothing awaits {0}, so the job would go on after its failure. Await it, or make it a branch of job.FanOutAsync. Replace a listener with job.OnSignal, and let job.RaceAsync race any other endless loop against the rest of the workflow."
    );

    public static readonly DiagnosticDescriptor CleanUp = Error(
        14,
        "A cancel would drop a clean-up",
        "A cancel or the deadline would refuse or interrupt {0} here. Put the clean-up inside job.CleanUpAsync, which runs to its end.{1}"
    );

    public static readonly DiagnosticDescriptor Captured = Error(
        15,
        "A step captures a variable that changes later",
        "'{0}' may have changed by the time this function runs. {1}."
    );

    public static readonly DiagnosticDescriptor Polling = Error(
        16,
        "A workflow polls a task",
        "{0} does not tell what has happened in time, and hides a failure. To see whether a signal has come, set a variable in job.OnSignal, and ask for it with job.WaitUntilAsync and TimeSpan.Zero. To see which call ends first, use job.RaceAsync."
    );

    public static readonly DiagnosticDescriptor HiddenFailure = Error(
        17,
        "A workflow hides the failure of a task",
        "{0} goes on after a failure, a bug and a cancel alike. Await the task itself, and catch StepFailedException if the job may go on without it."
    );

    public static readonly DiagnosticDescriptor OwnWait = Warning(
        18,
        "A workflow waits in a way that Loom cannot see",
        "Loom cannot see a wait for {0}, so a cancel does not end it. Keep the state in a variable or a queue, set it in job.OnSignal or in a branch, and await job.WaitUntilAsync."
    );

    public static readonly DiagnosticDescriptor ServiceValue = Warning(
        19,
        "A compensation depends on a value that is not recorded",
        "'{0}' may give the undo or clean-up another value than the step had. Read it once in an earlier step of its own, and use that step's result."
    );

    public static readonly DiagnosticDescriptor OutsideTask = Warning(
        20,
        "A race cannot stop a task that was started outside",
        "'{0}' was started outside of this branch, so it runs on if the branch loses. Start it inside the branch, or await it after the race whichever branch wins."
    );

    public static readonly DiagnosticDescriptor OwnFanOut = Warning(
        21,
        "A workflow schedules its branches itself",
        "Loom cannot see or stop the branches that {0} starts or holds back. Use job.FanOutAsync, whose maxConcurrency limits them."
    );

    public static readonly DiagnosticDescriptor RepeatedName = Warning(
        22,
        "A workflow repeats the name of a call",
        "This name is the same for each round or item, but it identifies one call of the job. Put {0} into it."
    );

    public static readonly DiagnosticDescriptor Misplaced = Error(
        23,
        "A function makes a call that it must not make",
        "{0} cannot be called in {1}. {2}."
    );

    public static readonly DiagnosticDescriptor LostSignal = Warning(
        24,
        "A workflow loses signals that a handler has taken",
        "A signal that a handler has put into '{0}' during the last wait is lost here. {1}."
    );

    public static readonly DiagnosticDescriptor SkippedCleanUp = Warning(
        25,
        "Continuing as new skips a clean-up",
        "ContinueAsNewAsync never returns, so the finally or await using around it does not clean up. Continue as new after that block."
    );

    public static readonly DiagnosticDescriptor UndoGetsInput = Warning(
        26,
        "An undo may take the step's input for its result",
        "'{0}' gets the input of the step, not its result. For the result, write undo: (input, result, ct) => Refund(result). For the input, write a lambda that names it as the step's function does."
    );

    public static readonly DiagnosticDescriptor EarlyRead = Warning(
        27,
        "A workflow reads the state of a handler too early",
        "A handler runs only while the workflow waits, and not during a step or a child, so '{0}' does not show all signals that have come. To get them, first ask for the state with await job.WaitUntilAsync(name, () => ..., TimeSpan.Zero)."
    );

    public static readonly DiagnosticDescriptor TimeInCondition = Warning(
        28,
        "A condition reads the time",
        "The passing of time does not wake a condition that reads job.UtcNow. Pass a timeout: job.WaitUntilAsync(name, condition, end - job.UtcNow)."
    );

    public static readonly DiagnosticDescriptor IgnoredTimeout = Warning(
        29,
        "A workflow ignores the timeout of a wait",
        "After its timeout this wait returns false, and the job goes on as if the condition were true. Test the result, or discard it with '_ = await' if both outcomes are fine."
    );

    public static readonly DiagnosticDescriptor SkippedUndo = Warning(
        30,
        "A workflow gives up without its undos",
        "After this block the job is done, so the undo of the step {0} does not run. If the block does the work in another way, so that the steps should stand, suppress this warning. If it gives up, end it with '{1}', or with 'throw new JobCanceledException(reason);' if the job should not count as dead."
    );

    public static readonly DiagnosticDescriptor SharedSignal = Warning(
        31,
        "Parallel branches wait for the same signal",
        "This wait runs for several items in parallel, and has no key that tells them apart, so one item can get the signal of another. Pass the item's id as the key of the wait, and send each signal with that id as SignalOptions.Key."
    );

    public static ImmutableArray<DiagnosticDescriptor> All =>
        [
            Time,
            Random,
            Delay,
            Blocking,
            Effect,
            Logging,
            StepSetsVariable,
            Leak,
            SwallowedCancel,
            WrongCatch,
            NumberedSteps,
            Race,
            Discarded,
            CleanUp,
            Captured,
            Polling,
            HiddenFailure,
            OwnWait,
            ServiceValue,
            OutsideTask,
            OwnFanOut,
            RepeatedName,
            Misplaced,
            LostSignal,
            SkippedCleanUp,
            UndoGetsInput,
            EarlyRead,
            TimeInCondition,
            IgnoredTimeout,
            SkippedUndo,
            SharedSignal,
        ];

    public static Diagnostic At(this DiagnosticDescriptor rule, IOperation place, params string[] arguments) =>
        rule.At(place, isCertain: true, arguments);

    /// <summary>
    /// Creates a finding. One that rests on a guess is only a warning, because a wrong guess must not stop a build.
    /// </summary>
    public static Diagnostic At(
        this DiagnosticDescriptor rule,
        IOperation place,
        bool isCertain,
        params string[] arguments
    )
    {
        Location location = place.Syntax switch
        {
            CatchClauseSyntax clause => clause.CatchKeyword.GetLocation(),
            MethodDeclarationSyntax method => method.Identifier.GetLocation(),
            LocalFunctionStatementSyntax function => function.Identifier.GetLocation(),
            _ => place.Syntax.GetLocation(),
        };
        DiagnosticSeverity severity = isCertain ? rule.DefaultSeverity : DiagnosticSeverity.Warning;
        return Diagnostic.Create(rule, location, severity, additionalLocations: null, properties: null, [.. arguments]);
    }

    /// <summary>Returns how a message names a call or a property, such as <c>Task.WhenAny</c>.</summary>
    public static string Describe(IOperation operation) =>
        ((operation as IInvocationOperation)?.TargetMethod ?? (operation as IMemberReferenceOperation)?.Member)
            is { } member
            ? $"{member.ContainingType?.Name}.{member.Name}"
            : operation.Syntax.ToString();

    private static DiagnosticDescriptor Warning(int number, string title, string message) =>
        Rule(number, title, message, DiagnosticSeverity.Warning);

    private static DiagnosticDescriptor Error(int number, string title, string message) =>
        Rule(number, title, message, DiagnosticSeverity.Error);

    private static DiagnosticDescriptor Rule(int number, string title, string message, DiagnosticSeverity severity) =>
        new($"LOOMJOB{number:D3}", title, message, "Reliability", severity, isEnabledByDefault: true);
}
