using System.Collections.Immutable;
using Microsoft.CodeAnalysis;

namespace Loom.Jobs.Analyzers;

/// <summary>
/// The warnings that the analyzer reports. docs/reference/analyzers.md explains each one. Users suppress them by id, so
/// never change an id.
/// </summary>
internal static class Rules
{
    public static readonly DiagnosticDescriptor Time = Rule(
        1,
        "A workflow reads the clock",
        "{0} gives another time in each replay. Use job.UtcNow."
    );

    public static readonly DiagnosticDescriptor Random = Rule(
        2,
        "A workflow makes a random value",
        "{0} gives another value in each replay. Use job.NewGuid, or return the value from a step."
    );

    public static readonly DiagnosticDescriptor Delay = Rule(
        3,
        "A workflow uses a timer of its process",
        "{0} does not outlive a restart, and Loom cannot see it. Use job.DelayAsync, or StepOptions.Timeout."
    );

    public static readonly DiagnosticDescriptor Blocking = Rule(
        4,
        "A workflow blocks",
        "{0} blocks the workflow, so the call that it waits for can never end. Await it."
    );

    public static readonly DiagnosticDescriptor Effect = Rule(
        5,
        "A workflow does I/O outside of a step",
        "{0} runs again in each replay, and may give another result. Move it into job.StepAsync."
    );

    public static readonly DiagnosticDescriptor Logging = Rule(
        6,
        "A workflow logs in each replay",
        "{0} logs again in each replay. Use job.Logger."
    );

    public static readonly DiagnosticDescriptor StepSetsVariable = Rule(
        7,
        "A step sets a variable of its workflow",
        "A replay skips this step, so its change of '{0}' is lost then. Return the value from the step."
    );

    public static readonly DiagnosticDescriptor Leak = Rule(
        8,
        "A workflow holds a resource across a call of its job",
        "{0} is never released if the job leaves its worker to wait. Hold it inside one step, or give the job an OrderKey."
    );

    public static readonly DiagnosticDescriptor SwallowedCancel = Rule(
        9,
        "A workflow swallows the cancel of its job",
        "This block also catches the cancel of the job, and then goes on. Catch StepFailedException, or end the block with throw."
    );

    public static readonly DiagnosticDescriptor WrongCatch = Rule(
        10,
        "A workflow expects the exception of a step",
        "A call of the job throws only StepFailedException, without an inner exception. Write: catch (StepFailedException e) when (e.IsCausedBy<{0}>())."
    );

    public static readonly DiagnosticDescriptor NumberedSteps = Rule(
        11,
        "A workflow numbers its steps over a list that may change",
        "'{0}' may have another order in a replay, and a number then stands for another item. Name each step after its item, or return the list from a step."
    );

    public static readonly DiagnosticDescriptor NoAwait = Rule(
        12,
        "A workflow waits in a way that Loom cannot see",
        "Loom cannot see that {0} waits for a call of the job. Await Task.WhenAny in a loop."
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
            NoAwait,
        ];

    private static DiagnosticDescriptor Rule(int number, string title, string message) =>
        new($"LOOMJOB{number:D3}", title, message, "Reliability", DiagnosticSeverity.Warning, isEnabledByDefault: true);
}
