using System.Reflection;
using System.Runtime.CompilerServices;

namespace Loom.Jobs;

/// <summary>
/// Which code of a workflow awaits a task, and so would receive its result. If several would, the greatest value
/// counts.
/// </summary>
internal enum Receiver
{
    /// <summary>
    /// No code of the workflow would receive the task's result, as for the loser of <c>Task.WhenAny</c>.
    /// </summary>
    None,

    /// <summary>
    /// Only a helper method would receive the task's result. That method returns no value and is not awaited by the
    /// workflow now, like a loop that listens for signals.
    /// </summary>
    Background,

    /// <summary>
    /// The workflow's own method would receive the task's result, directly or through helper methods.
    /// </summary>
    Workflow,
}

/// <summary>Finds out which code awaits a task of a workflow, by following the continuations of the task.</summary>
/// <remarks>
/// <para><c>Task.WhenAny</c> throws nothing, and leaves its losers running. If we did not look behind it, a wait that
/// has lost a race would swallow the next signal, and a failure or a cancel would pass for a success.</para>
/// <para>No public member of a task tells this, so we use private ones. The tests of races fail if a version of .NET
/// renames one. No lock is needed, because only the workflow's own code changes those members, and it does not run
/// meanwhile.</para>
/// </remarks>
internal static class TaskWaiters
{
    /// <summary>Returns whether any code awaits a task that has not completed.</summary>
    public static bool IsAwaited(Task task) => Of(task).Length > 0;

    /// <summary>
    /// Returns whether any code awaits a task that has not completed, or once did. We can tell, because a race that the
    /// task has lost leaves an empty list of continuations behind.
    /// </summary>
    public static bool WasEverAwaited(Task task) => ContinuationOf(task) is not null;

    /// <summary>
    /// Returns whether any code has taken the exception of a faulted task: by an await, by <c>Task.WhenAll</c>, or by
    /// reading it.
    /// </summary>
    public static bool WasObserved(Task faulted)
    {
        const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
        object? details = typeof(Task).GetField("m_contingentProperties", Private)!.GetValue(faulted);
        object? holder = Type.GetType("System.Threading.Tasks.Task+ContingentProperties")!
            .GetField("m_exceptionsHolder", Private)!
            .GetValue(details);
        return (bool)
            Type.GetType("System.Threading.Tasks.TaskExceptionHolder")!
                .GetField("m_isHandled", Private)!
                .GetValue(holder)!;
    }

    /// <summary>
    /// Returns which code would receive the result of a task. It follows the task's waiters through helper methods and
    /// <c>Task.WhenAll</c>. A waiter of an unknown kind counts as the workflow.
    /// </summary>
    public static Receiver ReceiverOf(Task task, Task workflow)
    {
        Receiver best = IsMethodWithoutResult(task) ? Receiver.Background : Receiver.None;
        foreach (object waiter in Of(task))
        {
            Receiver one = Receiver.Workflow;
            if (TaskOf(waiter) is { } next && next != workflow)
            {
                one = next.IsCompleted ? Receiver.None : ReceiverOf(next, workflow);
            }

            if (one > best)
            {
                best = one;
            }
        }

        return best;
    }

    /// <summary>
    /// Adds to <paramref name="races"/> each <c>Task.WhenAny</c> that waits for a task, directly or through helper
    /// methods.
    /// </summary>
    public static void AddRaces(Task task, HashSet<Task> seen, List<Task> races)
    {
        foreach (Task waiter in Of(task).Select(TaskOf).OfType<Task>().Where(one => !one.IsCompleted && seen.Add(one)))
        {
            if (IsRace(waiter))
            {
                races.Add(waiter);
            }

            AddRaces(waiter, seen, races);
        }
    }

    /// <summary>
    /// Faults the task of a <c>Task.WhenAny</c>, so that its await throws. The public API has no way to do that.
    /// </summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "TrySetException")]
    public static extern bool TryFail(Task race, object exception);

    /// <summary>
    /// Adds to <paramref name="racers"/> each task that takes part in a <c>Task.WhenAny</c> and may complete with
    /// <paramref name="task"/>: that task itself, or a <c>Task.WhenAll</c> of it.
    /// </summary>
    public static void AddRacers(Task task, List<Task> racers)
    {
        if (ContinuationOf(task) is not (Task or List<object?>))
        {
            return;
        }

        foreach (Task waiter in Of(task).OfType<Task>().Where(static waiter => !waiter.IsCompleted))
        {
            if (IsRace(waiter))
            {
                racers.Add(task);
            }
            else
            {
                AddRacers(waiter, racers);
            }
        }
    }

    /// <summary>
    /// Returns the task of the async method that a continuation resumes, or null if the continuation is something else.
    /// </summary>
    public static Task? TaskOf(object? continuation) =>
        continuation switch
        {
            Task task => task,
            Action action => action.Target as Task,
            not null when continuation.GetType().Name == "SynchronizationContextAwaitTaskContinuation" => TaskOf(
                ActionOf(continuation)
            ),
            _ => null,
        };

    /// <summary>
    /// Returns whether a task comes from <c>Task.WhenAny</c>. We recognize that by its result being a task, while it is
    /// not the task of an async method.
    /// </summary>
    private static bool IsRace(Task task) =>
        !task.GetType().Name.StartsWith("AsyncStateMachineBox", StringComparison.Ordinal)
        && task.GetType().BaseType?.GenericTypeArguments is [var result]
        && result.IsAssignableTo(typeof(Task));

    private static bool IsMethodWithoutResult(Task task) =>
        task.GetType().BaseType?.GenericTypeArguments is [{ Name: "VoidTaskResult" }];

    private static object[] Of(Task task) =>
        ContinuationOf(task) switch
        {
            null => [],
            List<object?> several => [.. several.OfType<object>()],
            var one => [one],
        };

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "m_continuationObject")]
    private static extern ref object? ContinuationOf(Task task);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "m_action")]
    private static extern ref Action? ActionOf(
        [UnsafeAccessorType("System.Threading.Tasks.AwaitTaskContinuation, System.Private.CoreLib")] object continuation
    );
}
