namespace Loom.Jobs;

/// <summary>
/// A handler that a workflow has registered with <c>OnSignal</c>. It always has one open wait for its kind of signal,
/// so its signals are recorded and replayed like all others.
/// </summary>
internal sealed class SignalHandler<T>(Replay replay, string kind, Func<string, string> numbered, Action<T> handler)
    : IDisposable
{
    private readonly Branch branch = replay.Branches.Current;
    private StepCall? wait;

    public void AwaitNext()
    {
        if (replay.AcceptsCall() && branch.StopReason is null)
        {
            wait = new StepCall(JobStepKind.Signal, numbered(kind))
            {
                Delay = JobRecord.LongestWait,
                Address = new(kind, Key: null),
                IsHandler = true,
                End = Receive,
            };
            replay.Add<T>(wait, branch);
        }
    }

    public void Dispose()
    {
        if (replay.AcceptsCall() && wait is { IsOpen: true })
        {
            replay.Open.Withdraw(wait);
        }
    }

    private void Receive(object? signal, Exception? cancel)
    {
        if (cancel is not null)
        {
            return;
        }

        AwaitNext();
        try
        {
            replay.RunCallback(() => handler((T)signal!));
        }
        // No code awaits the handler, so nothing else would see its exception.
        catch (Exception thrown)
        {
            replay.Stop(WorkflowFaults.HandlerThrew(kind, thrown));
        }
    }
}
