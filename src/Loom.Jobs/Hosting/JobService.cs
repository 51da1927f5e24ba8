using Loom.Core.Locks;
using Microsoft.Extensions.Hosting;

namespace Loom.Jobs;

/// <summary>
/// The base of the hosted services of a queue. A service starts on another thread, so it holds a test's clock back
/// until it has called <see cref="NoteBegun"/> or has ended.
/// </summary>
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
