using Loom.Store.Locks;
using Microsoft.Extensions.Hosting;

namespace Loom.Jobs;

/// <summary>A service of a queue. It begins on another thread, so a test's clock waits until it has begun.</summary>
internal abstract class JobService(JobQueue jobs) : BackgroundService
{
    private IClockBrake? brake;

    /// <summary>Completes when the host's store is open.</summary>
    public Task Opened { get; init; } = Task.CompletedTask;

    protected JobQueue Jobs => jobs;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        brake = (jobs.Time as IBrakedClock)?.Brake();
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
        _ = ExecuteTask?.ContinueWith(_ => NoteBegun(), TaskScheduler.Default);
    }

    protected void NoteBegun() => brake?.Dispose();
}
