using Loom.Store.Locks;
using Microsoft.Extensions.Hosting;

namespace Loom.Store.Hosting;

/// <summary>A service of a queue. It begins on another thread, so a test's clock waits until it has begun.</summary>
internal abstract class JobService(LoomJobs jobs) : BackgroundService
{
    private IClockBrake? brake;

    /// <inheritdoc cref="IStoreOpening.Opened"/>
    public Task Opened { get; init; } = Task.CompletedTask;

    protected LoomJobs Jobs => jobs;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        brake = (jobs.Time as IBrakedClock)?.Brake();
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
        _ = ExecuteTask?.ContinueWith(_ => NoteBegun(), TaskScheduler.Default);
    }

    protected void NoteBegun() => brake?.Dispose();
}
