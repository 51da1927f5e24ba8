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
        Replica = shared.Lend(time, time.WaitWhilePausedAsync);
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
        time.EndPause();
    }

    /// <summary>
    /// Freezes this process until <see cref="ResumeAsync"/>, as a debugger or a suspended virtual machine does. Its
    /// timers stop, its watches deliver nothing, and all its calls but local reads wait. So it renews no lease, and
    /// notices nothing. The test's clock moves on without it. A handler of a job may call this too.
    /// </summary>
    /// <remarks>
    /// Code that is running continues up to its next call of the store, or of <see cref="WaitWhilePausedAsync"/>. A call
    /// that waits for a minute of real time throws <see cref="TimeoutException"/>. Stopping a worker or a host with
    /// workers ends the pause of its process.
    /// </remarks>
    public void Pause() => time.Pause();

    /// <summary>
    /// Waits until this process is not paused. Await it where your own code must stand still during a pause, such as in
    /// the fake of another service. After <see cref="Pause"/> in a handler, it works like a breakpoint.
    /// </summary>
    /// <exception cref="TimeoutException">The pause has lasted for a minute of real time.</exception>
    public Task WaitWhilePausedAsync(CancellationToken cancellationToken = default) =>
        time.WaitWhilePausedAsync(cancellationToken);

    /// <summary>
    /// Ends a pause, so the calls that have waited go on. Returns when the timers that fell due meanwhile have fired.
    /// The clock does not move.
    /// </summary>
    public Task ResumeAsync(CancellationToken cancellationToken = default)
    {
        time.EndPause();
        return clock.AdvanceAsync(TimeSpan.Zero, runsJobs: false, cancellationToken);
    }
}
