using Loom.Store.Replica;
using Loom.Testing.Clock;

namespace Loom.Testing;

/// <summary>
/// One simulated process of your application. It shares the data with all other processes, but your test can kill or
/// pause it alone. Pass its <see cref="Store"/> to the code that holds a lock or a job. It is thread-safe.
/// </summary>
public sealed class LoomTestProcess
{
    private readonly TestClock clock;
    private readonly ProcessTime time;

    internal LoomTestProcess(StoreReplica shared, TestClock clock)
    {
        this.clock = clock;
        time = new ProcessTime(clock);
        Replica = shared.Lend(time);
        Store = new LoomStore(Replica);
    }

    /// <summary>The store of this process. Disposing of it ends only this process.</summary>
    public LoomStore Store { get; }

    internal StoreReplica Replica { get; }

    /// <summary>
    /// Simulates a crash of this process, which releases nothing. Its store refuses all further calls, as a closed
    /// store does. Its leases, locks and jobs stay until the test moves the clock past their time to live.
    /// </summary>
    /// <remarks>Its tasks and open watches keep running until they meet an error, or until you cancel them.</remarks>
    public void Kill()
    {
        Replica.TakeBack();
        time.SetPaused(false);
    }

    /// <summary>
    /// Stops the timers of this process, as a paused virtual machine does. It renews no lease until
    /// <see cref="ResumeAsync"/>. Its store still takes calls, so a test can try the late write of a former holder.
    /// </summary>
    public void Pause() => time.SetPaused(true);

    /// <summary>
    /// Ends a pause. Returns when the timers that fell due meanwhile have fired. The clock does not move.
    /// </summary>
    public Task ResumeAsync(CancellationToken cancellationToken = default)
    {
        time.SetPaused(false);
        return clock.AdvanceAsync(TimeSpan.Zero, runsJobs: false, cancellationToken);
    }
}
