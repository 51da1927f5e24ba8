using Loom.Core.Locks;
using Loom.Core.Runtime;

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
/// <param name="isBusy">Returns whether the worker is claiming or holding a job.</param>
internal sealed class WorkerHeartbeat(ILoomStore store, RenewedLease lease, TimeSpan timeout, Func<bool> isBusy)
{
    private readonly Lock gate = new();
    private bool isRunning;
    private bool hasClaimed;

    private static TimeSpan Now => BootTime.Instance.GetElapsedTime(0);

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
        HeartbeatPlan plan = new(timeout, Now);
        while (!lease.Lost.IsCancellationRequested)
        {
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
                    _ = SendAsync(plan, order, now);
                    break;
                default:
                    break;
            }

            Sleep(plan.NextAt - Now);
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

    /// <summary>Blocks this thread for the given time, or until the lease is lost or given up.</summary>
    private void Sleep(TimeSpan time) =>
        lease.Lost.WaitHandle.WaitOne(Math.Max(0, (int)Math.Ceiling(time.TotalMilliseconds)));
}
