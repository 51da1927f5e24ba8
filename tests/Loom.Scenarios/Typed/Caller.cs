using System.Diagnostics;
using System.Text.Json;

namespace Loom.Scenarios.Typed;

/// <summary>Commits a workload's transactions in bursts, so that groups form. It prints each call as a line of JSON.</summary>
internal sealed class Caller(TypedWorkload workload, bool leavesRoom)
{
    private const int MaxBurst = 12;
    private const int MaxRestMilliseconds = 100;
    private const int MaxRoomMilliseconds = 3000;

    private WorkloadSetup Setup => workload.Setup;

    /// <summary>Waits between two calls (<see cref="RunPlan.LeavesRoom"/>). The last one has begun at this tick count.</summary>
    public static Task RestAsync(long began, bool leavesRoom)
    {
        long room = leavesRoom ? Math.Min(8 * (Environment.TickCount64 - began), MaxRoomMilliseconds) : 0;
        return Task.Delay(Random.Shared.Next(MaxRestMilliseconds) + (int)room, CancellationToken.None);
    }

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            long began = Environment.TickCount64;
            int burst = Random.Shared.Next(1, MaxBurst + 1);
            await Task.WhenAll(Enumerable.Range(0, burst).Select(_ => Task.Run(CallAsync, CancellationToken.None)));
            await RestAsync(began, leavesRoom);
        }
    }

    private async Task CallAsync()
    {
        TransactionRecord record = new($"{Guid.NewGuid():N}", workload.Plan(Random.Shared), Stopwatch.GetTimestamp())
        {
            Map = Setup.Map,
            Version = Setup.Version,
        };
        try
        {
            record = record with { Steps = await workload.RunBeforeAsync(record.Steps) };
            if (Seeds(Anomaly.AppliedTwice))
            {
                await CommitAsync(record);
            }

            record = Seeds(Anomaly.LostWrite) ? record : await CommitAsync(record);
            record = record with { End = Seeds(Anomaly.FailedButApplied) ? CallEnd.NotApplied : CallEnd.Committed };
        }
        catch (LoomException error)
        {
            record = record with { End = EndOf(error), Error = error.Message };
        }

        record = record with
        {
            Ended = Stopwatch.GetTimestamp(),
            WasLeader = Setup.Store is ILoomReplica { Status.IsLeader: true },
        };
        await Console.Out.WriteLineAsync(JsonSerializer.Serialize(record));
    }

    private async Task<TransactionRecord> CommitAsync(TransactionRecord plan)
    {
        TransactionRecord last = plan;
        Revision revision = await Setup.Store.CommitAsync(async t =>
        {
            last = plan with { Steps = await workload.RunAsync(t, plan), FollowedOthers = t.Reads.FollowsOthers };
            if (last.Writes)
            {
                t.Put(Setup.LogPrefix + plan.Id, last);
            }
        });
        return last with { Revision = revision.Number };
    }

    private CallEnd EndOf(LoomException error) =>
        error switch
        {
            { Outcome: WriteOutcome.Unknown } => CallEnd.Unknown,
            { IsTransient: true } => CallEnd.NotApplied,
            _ => workload.Expects(error) ? CallEnd.Refused : CallEnd.Unexpected,
        };

    private bool Seeds(Anomaly anomaly) => Setup.Seeded == anomaly && Random.Shared.Next(10) == 0;
}
