using Loom.TestSupport;

namespace Loom.Scenarios.Drills;

/// <summary>
/// The process of an observer under a supervisor, which starts it again when it has ended because of a restore. Any
/// other end is a fault, so the process then stays down and the drill fails.
/// </summary>
internal sealed class SupervisedObserver(Func<WatchedProcess> start) : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly Lock gate = new();
    private WatchedProcess process = new();
    private Timer? supervisor;
    private bool isDisposed;

    public string Tail() => process.Tail();

    public Task WaitUntilReadyAsync() => process.WaitUntilReadyAsync();

    /// <summary>Starts the observer, as an operator would. An observer that ran before loses its copy.</summary>
    public void Restart()
    {
        lock (gate)
        {
            process.Dispose();
            process = start();
            supervisor ??= new Timer(_ => RestartIfEnded(), null, Interval, Interval);
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            supervisor?.Dispose();
            process.Dispose();
        }
    }

    private void RestartIfEnded()
    {
        lock (gate)
        {
            if (
                !isDisposed
                && process.ExitCode == 1
                && process.Error.Contains("was restored or recovered", StringComparison.Ordinal)
            )
            {
                Restart();
            }
        }
    }
}
