using System.Runtime.ExceptionServices;

namespace Loom.Platform;

/// <summary>Runs a computation on a thread of its own, while its caller goes on (fork and join).</summary>
/// <remarks>
/// The thread pool belongs to the application. Seconds of our work there would hold up its requests, and a pool that it has
/// used up would hold up ours.
/// </remarks>
internal sealed class ForkedWork
{
    private readonly Thread thread;
    private ExceptionDispatchInfo? failure;

    /// <summary>Starts the work.</summary>
    public ForkedWork(Action work)
    {
        thread = new(() => failure = Try(work)) { IsBackground = true, Name = "loom-compute" };
        thread.Start();
    }

    /// <summary>How many threads are worth starting. More would only take memory.</summary>
    public static int MaxThreads => Math.Min(Environment.ProcessorCount, 8);

    public bool IsDone => !thread.IsAlive;

    /// <summary>Runs work that takes long or blocks on a thread of its own, for a caller that awaits its result.</summary>
    /// <param name="work">The work.</param>
    /// <param name="cancellationToken">Keeps the work from starting. It does not stop work that has started.</param>
    public static Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellationToken) =>
        Task.Factory.StartNew(
            work,
            cancellationToken,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default
        );

    /// <summary>Calls an action for each item, on all cores, and returns when none runs any more.</summary>
    /// <remarks>If calls throw, this throws the exception of one of them.</remarks>
    public static void ForEach<T>(IReadOnlyList<T> items, Action<T> action)
    {
        int taken = -1;
        int others = Math.Clamp(items.Count, 1, MaxThreads) - 1;
        ForkedWork[] forks = [.. Enumerable.Range(0, others).Select(_ => new ForkedWork(TakeItems))];
        ExceptionDispatchInfo? own = Try(TakeItems);
        Array.ForEach(forks, fork => fork.thread.Join());
        own?.Throw();
        Array.ForEach(forks, fork => fork.Join());

        void TakeItems()
        {
            for (int next; (next = Interlocked.Increment(ref taken)) < items.Count; )
            {
                action(items[next]);
            }
        }
    }

    /// <summary>Waits for the end of the work, and throws its exception if it had one.</summary>
    public void Join()
    {
        thread.Join();
        failure?.Throw();
    }

    private static ExceptionDispatchInfo? Try(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception exception)
        {
            return ExceptionDispatchInfo.Capture(exception);
        }
    }
}
