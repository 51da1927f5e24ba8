using System.Runtime.CompilerServices;

namespace Loom.Jobs;

/// <summary>
/// Finds out what waits for a task of a workflow. Loom needs that to know which call has lost a <c>Task.WhenAny</c>, and
/// which has won one by failing.
/// </summary>
/// <remarks>
/// No public member of a task tells this, so two private fields are read. The tests of races fail if a version of .NET
/// renames one. Only the workflow's own thread changes them, and it does not run meanwhile.
/// </remarks>
internal static class TaskWaiters
{
    /// <summary>Whether anything waits for a task that has not ended.</summary>
    public static bool IsAwaited(Task task) => Of(task).Length > 0;

    /// <summary>
    /// Whether the workflow itself waits for a task, also through its helper methods and <c>Task.WhenAll</c>. A waiter of
    /// an unknown kind counts as the workflow.
    /// </summary>
    public static bool LeadsTo(Task task, Task workflow) =>
        Array.Exists(Of(task), waiter =>
            TaskOf(waiter) is not { } next || next == workflow || (!next.IsCompleted && LeadsTo(next, workflow))
        );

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
        task.GetType().BaseType?.GenericTypeArguments is [var result] && result.IsAssignableTo(typeof(Task));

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
