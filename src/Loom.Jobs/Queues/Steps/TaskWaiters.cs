using System.Reflection;
using System.Runtime.CompilerServices;

namespace Loom.Jobs;

/// <summary>Who would get the result of a task.</summary>
internal enum Receiver
{
    /// <summary>The result would be lost, as that of the loser of <c>Task.WhenAny</c>.</summary>
    None,

    /// <summary>A helper method without a result that the workflow does not await now, such as a loop that listens for signals.</summary>
    Background,

    Workflow,
}

/// <summary>
/// Finds out what waits for a task of a workflow. <c>Task.WhenAny</c> throws nothing and leaves its losers alive, so Loom
/// must look behind it. Otherwise a loser would swallow a signal, and a failure or a cancel would pass for a success.
/// </summary>
/// <remarks>
/// No public member of a task tells this, so private ones are used. The tests of races fail if a version of .NET renames
/// one. Only the workflow's own thread changes them, and it does not run meanwhile.
/// </remarks>
internal static class TaskWaiters
{
    /// <summary>Whether anything waits for a task that has not ended.</summary>
    public static bool IsAwaited(Task task) => Of(task).Length > 0;

    /// <summary>Whether anything waits for a task that has not ended, or once did. A race that it has lost leaves an empty list.</summary>
    public static bool WasEverAwaited(Task task) => ContinuationOf(task) is not null;

    /// <summary>Whether any code has taken the exception of a faulted task: an await, <c>Task.WhenAll</c>, or a look at it.</summary>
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

    /// <summary>Follows the waiters of a task through helper methods and <c>Task.WhenAll</c>. One of an unknown kind counts as the workflow.</summary>
    public static Receiver ReceiverOf(Task task, Task workflow)
    {
        Receiver best = IsMethodWithoutResult(task) ? Receiver.Background : Receiver.None;
        foreach (object waiter in Of(task))
        {
            Receiver one =
                TaskOf(waiter) is not { } next || next == workflow ? Receiver.Workflow
                : next.IsCompleted ? Receiver.None
                : ReceiverOf(next, workflow);
            best = one > best ? one : best;
        }

        return best;
    }

    /// <summary>Adds each <c>Task.WhenAny</c> that waits for a task, also through helper methods.</summary>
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

    /// <summary>Lets the await of a <c>Task.WhenAny</c> throw.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "TrySetException")]
    public static extern bool TryFail(Task race, object exception);

    /// <summary>Adds each task that takes part in a <c>Task.WhenAny</c> and may end with this one: itself, or a <c>Task.WhenAll</c> of it.</summary>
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

    /// <summary>The task of the async method that a continuation resumes, or null if it is something else.</summary>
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

    /// <summary>The result of <c>Task.WhenAny</c> is a task.</summary>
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
