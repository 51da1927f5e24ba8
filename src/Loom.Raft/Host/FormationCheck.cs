using Loom.Raft.Bootstrap;
using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Asks the application whether an empty cluster may form (N6), and asks again after each refusal. A member that joins a
/// cluster never gets here. One thread at a time.
/// </summary>
internal sealed class FormationCheck(HostContext context) : IDisposable
{
    private const long Pause = 3_000_000_000;

    private readonly CancellationTokenSource closing = new();
    private Task<string?>? running;
    private long againAt = long.MinValue;

    /// <summary>The last refusal; null: there was none, or the cluster may form by now.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>Begins a check that is due, and reports one that has ended. True: one is running.</summary>
    public bool Advance(ClusterFormation formation)
    {
        if (running is { IsCompleted: true } ended)
        {
            (running, againAt) = (null, context.Now() + Pause);
            Note(ended.GetAwaiter().GetResult());
            formation.Checked(Obstacle);
        }
        else if (running is null && context.Now() >= againAt && formation.AwaitsCheck)
        {
            running = context.Options.FormationCheck!(closing.Token);
        }
        return running is not null;
    }

    public void Dispose()
    {
        if (!closing.IsCancellationRequested)
        {
            closing.Cancel();
            closing.Dispose();
        }
    }

    private void Note(string? obstacle)
    {
        if (obstacle is not null && obstacle != Obstacle)
        {
            context.Log.LogError(RaftEvents.FormationRefused, "This member forms no cluster: {Reason}", obstacle);
        }
        Obstacle = obstacle;
    }
}
