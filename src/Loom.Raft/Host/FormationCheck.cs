using Loom.Raft.Bootstrap;
using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Asks the application whether an empty cluster may form, and asks again after each refusal. That keeps members whose
/// disks were all lost from silently starting an empty cluster (rule N6). A member that joins an existing cluster never
/// asks. One thread at a time uses it.
/// </summary>
internal sealed class FormationCheck(HostContext context) : IDisposable
{
    private const long Pause = 3_000_000_000;

    private readonly CancellationTokenSource closing = new();
    private Task<string?>? running;
    private long againAt = long.MinValue;

    /// <summary>
    /// The reason why the application last refused to let an empty cluster form. It is null if it never refused, or the
    /// cluster may now form.
    /// </summary>
    public string? Obstacle { get; private set; }

    /// <summary>
    /// Asks the application whether an empty cluster may form if that is due, or passes the result of such a check to
    /// <paramref name="formation"/> once it has ended. Returns true while a check is running.
    /// </summary>
    public bool Advance(ClusterFormation formation)
    {
        if (running is { IsCompleted: true } ended)
        {
            running = null;
            againAt = context.Now() + Pause;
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
