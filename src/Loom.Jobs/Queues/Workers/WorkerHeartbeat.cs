using Loom.Core.Locks;
using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>
/// Sends the heartbeats of one lease while its worker holds jobs, and gives the lease up when they are not confirmed in
/// time. That cancels the handlers before the leader ends the lease (rule T8). It is thread-safe.
/// </summary>
/// <remarks>
/// It has its own thread, because the timers of a starved thread pool would cancel the handlers too late. The thread
/// ends when the worker is idle. <see cref="HeartbeatPlan"/> makes the decisions.
/// </remarks>
/// <param name="store">The worker's store.</param>
/// <param name="lease">The lease of the worker's key.</param>
/// <param name="timeout">The silence after which the worker gives the lease up.</param>
/// <param name="notBefore">The monotonic time before which the worker sends no heartbeat.</param>
/// <param name="isBusy">Returns whether the worker is claiming or holding a job.</param>
/// <param name="maxHandlers">How many handlers of the worker may block a thread at once.</param>
internal sealed class WorkerHeartbeat(
    ILoomStore store,
    RenewedLease lease,
    TimeSpan timeout,
    TimeSpan notBefore,
    Func<bool> isBusy,
    int maxHandlers
)
{
    // An object and not a Lock, because the thread sleeps on its monitor.
    private readonly object gate = new();
    private TimeSpan? silentSince;
    private bool isRunning;
    private bool hasClaimed;

    public static TimeSpan Now => BootTime.Instance.GetElapsedTime(0);

    /// <summary>
    /// When the last confirmed heartbeat was sent, if the lease was then lost for lack of further ones. Otherwise null.
    /// </summary>
    public TimeSpan? SilentSince
    {
        get
        {
            lock (gate)
            {
                return silentSince;
            }
        }
    }

    /// <summary>Starts the heartbeats, unless they are running. Call it before each claim.</summary>
    public void NoteClaim()
    {
        lock (gate)
        {
            hasClaimed = true;
            if (!isRunning)
            {
                new Thread(Run) { IsBackground = true, Name = "loom-heartbeat" }.UnsafeStart();
                isRunning = true;
            }
        }
    }

    private void Run()
    {
        using SpareThreads spare = new(maxHandlers);
        while (Now < notBefore && lease.Lives)
        {
            spare.Check();
            Sleep(timeout);
        }

        HeartbeatPlan plan = new(timeout, Now);
        while (true)
        {
            // After a pause, the news that the lease has ended may come first. The plan must still note the silence.
            TimeSpan now = Now;
            HeartbeatOrder order = Decide(plan, now);
            switch (order)
            {
                case HeartbeatOrder.Rest:
                    return;
                case HeartbeatOrder.GiveUp:
                    lease.Lose("no heartbeat was confirmed in time");
                    return;
                case HeartbeatOrder.Beat or HeartbeatOrder.Withdraw when lease.Lives:
                    spare.Check();
                    _ = SendAsync(plan, order, now);
                    Sleep(plan.NextAt - Now);
                    break;
                default:
                    return;
            }
        }
    }

    private HeartbeatOrder Decide(HeartbeatPlan plan, TimeSpan now)
    {
        bool holdsJobs = isBusy();
        lock (gate)
        {
            HeartbeatOrder order = plan.Next(now, holdsJobs || hasClaimed);
            hasClaimed = false;
            isRunning = order != HeartbeatOrder.Rest;
            if (order == HeartbeatOrder.GiveUp)
            {
                silentSince = plan.TrustedFrom;
            }

            return order;
        }
    }

    /// <summary>Sends one heartbeat. The next one does not wait for it, because that may reach another leader.</summary>
    private async Task SendAsync(HeartbeatPlan plan, HeartbeatOrder order, TimeSpan sentAt)
    {
        int silence = order == HeartbeatOrder.Beat ? (int)Math.Ceiling(timeout.TotalMilliseconds) : Timeout.Infinite;
        bool isConfirmed = false;
        try
        {
            LeaseRenewal renewal = await store
                .Leases.HeartbeatAsync(new LeaseId(lease.Id), silence, lease.Lost)
                .ConfigureAwait(false);
            isConfirmed = renewal.Exists;
            if (!isConfirmed)
            {
                await lease.LoseAsync("its lease has ended").ConfigureAwait(false);
            }
        }
        // This task is not awaited. A heartbeat that fails counts as silence.
        catch (Exception exception)
        {
            store.DroppedErrors.Note(exception, "send the heartbeat of a worker");
        }

        lock (gate)
        {
            plan.NoteResponse(order, sentAt, isConfirmed, Now);
        }
    }

    private void Sleep(TimeSpan time)
    {
        lock (gate)
        {
            Monitor.Wait(gate, Math.Max(0, (int)Math.Ceiling(time.TotalMilliseconds)));
        }
    }
}
