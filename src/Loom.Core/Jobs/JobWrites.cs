using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>The operations that move a job from one state to the next. Their callers add the conditions.</summary>
internal static class JobWrites
{
    /// <summary>A parked job goes to the workers so long before it is due, so the move does not delay it.</summary>
    private static readonly TimeSpan Lead = TimeSpan.FromMinutes(1);

    /// <summary>A timer of so long ago is due on every worker's clock.</summary>
    private static readonly TimeSpan Skew = TimeSpan.FromDays(1);

    /// <summary>Adds a job with a new id. Nested, so that a job that exists already does not fail the caller's transaction.</summary>
    public static Transaction Enqueue(JobKeys keys, string id, JobRecord record, ReadOnlyMemory<byte> payload) =>
        new(
            [Missing(keys.Open[id]), Missing(keys.Parked[id]), Missing(keys.Ended[id])],
            payload.IsEmpty ? Add(keys, id, record) : [.. Add(keys, id, record), keys.Payload.Put(id, payload)],
            []
        );

    /// <summary>Adds a job in place of a dead or cancelled one. A job that is done has a lease, or is a graph.</summary>
    public static Transaction EnqueueKeyed(JobKeys keys, string id, JobRecord record, ReadOnlyMemory<byte> payload) =>
        new(
            [Missing(keys.Open[id]), Missing(keys.Parked[id]), Lease(keys.Ended[id]) == 0, Missing(keys.DoneGraph[id])],
            [.. Clear(keys, id, payload), .. Add(keys, id, record)],
            []
        );

    /// <summary>Adds a job in place of any that does not run.</summary>
    public static Transaction Replace(JobKeys keys, string id, JobRecord record, ReadOnlyMemory<byte> payload) =>
        new(
            [
                Missing(keys.Claim[id]),
                CreateRevision(keys.Open.StepsOf(id)) == 0,
                CreateRevision(keys.Parked.StepsOf(id)) == 0,
            ],
            [.. Clear(keys, id, payload), keys.DoneGraph.Delete(id), .. TakePlace(keys, id, record)],
            []
        );

    /// <summary>The job waits again, with its payload and progress. One that is due much later leaves the workers' memory.</summary>
    public static Operation[] Wait(JobKeys keys, string id, JobRecord record, DateTimeOffset now) =>
        record is { IsStep: false, ConcurrencyKey: null } && record.DueAt - now > 2 * Lead
            ? [keys.Claim.Delete(id), keys.Open.Delete(id), .. Park(keys, id, record, now)]
            : [keys.Claim.Delete(id), keys.Open.Put(id, record.ToBytes())];

    public static Operation[] Park(JobKeys keys, string id, JobRecord record, DateTimeOffset now) =>
        [keys.Parked.Put(id, record.ToBytes()), Timer(keys, id, record, ReleaseTime(record) ?? now - Skew)];

    /// <summary>When a parked job goes to the workers. One with a concurrency key must not enter its order early.</summary>
    public static DateTimeOffset? ReleaseTime(JobRecord record) =>
        record.IsGraph || record.ConcurrencyKey is not null ? record.DueAt : record.DueAt - Lead;

    public static Operation[] Release(JobKeys keys, string id, JobRecord record) =>
        [keys.Parked.Delete(id), keys.Open.Put(id, record.ToBytes())];

    /// <summary>The job is dead or cancelled. Payload and progress stay for a retry, until a timer finds it expired.</summary>
    public static Operation[] PutAside(JobKeys keys, string id, JobRecord record) =>
        [.. End(keys, id, record), Timer(keys, id, record, record.EndedAt!.Value - Skew)];

    /// <summary>As <see cref="PutAside"/>, for a caller that sets the timer. Also for a graph that is done.</summary>
    public static Operation[] End(JobKeys keys, string id, JobRecord record) =>
        [
            keys.Claim.Delete(id),
            keys.Open.Delete(id),
            keys.Parked.Delete(id),
            keys.Ended.Put(id, record.ToBytes()),
            (
                record.State switch
                {
                    JobState.Done => keys.DoneGraph,
                    JobState.Cancelled => keys.Cancelled,
                    _ => keys.Dead,
                }
            ).Put(id),
        ];

    /// <summary>The job has not ended any more. The caller puts its record.</summary>
    public static Operation[] Revive(JobKeys keys, string id) =>
        [keys.Ended.Delete(id), keys.Dead.Delete(id), keys.Cancelled.Delete(id)];

    /// <summary>Only the record and the result stay, until their lease ends.</summary>
    public static Operation[] Finish(
        JobKeys keys,
        string id,
        JobRecord record,
        ReadOnlyMemory<byte> result,
        long lease
    ) =>
        [
            keys.Claim.Delete(id),
            keys.Open.Delete(id),
            keys.Payload.Delete(id),
            Result(keys, id, result, lease),
            keys.Ended.Put(id, record.ToBytes()) with
            {
                Lease = lease,
            },
        ];

    /// <summary>Record and result stay as long as the graph. A step for failures may run again, so it keeps its payload.</summary>
    public static Operation[] FinishStep(JobKeys keys, string id, JobRecord record, ReadOnlyMemory<byte> result) =>
        [
            keys.Claim.Delete(id),
            keys.Open.Delete(id),
            .. record.RunsOnFailure ? [] : (Operation[])[keys.Payload.Delete(id)],
            Result(keys, id, result, lease: 0),
            keys.Ended.Put(id, record.ToBytes()),
            Timer(keys, id, record, record.EndedAt!.Value - Skew),
        ];

    /// <summary>The handler has ended, and the job goes on as the graph of the steps that it has added.</summary>
    public static Operation[] BecomeGraph(
        JobKeys keys,
        string id,
        JobRecord record,
        ReadOnlyMemory<byte> result,
        DateTimeOffset now
    ) =>
        [
            keys.Claim.Delete(id),
            keys.Open.Delete(id),
            Result(keys, id, result, lease: 0),
            .. Park(keys, id, record with { IsGraph = true }, now),
        ];

    /// <summary>Nothing of the job stays, but its steps. These are deletes only, so a full store takes them.</summary>
    public static Operation[] Forget(JobKeys keys, string id) => [.. Families(keys).Select(one => one.Delete(id))];

    public static Operation[] ForgetSteps(JobKeys keys, string id) =>
        [.. Families(keys).Select(one => new DeleteOperation(one.StepsOf(id)))];

    /// <summary>Deletes what is left of an earlier graph with this id. Its payloads go with the new one.</summary>
    public static Operation[] ClearSteps(JobKeys keys, string id) =>
        [
            .. ((JobKeys.Family[])[keys.Ended, keys.Progress, keys.Dead, keys.Cancelled]).Select(
                one => new DeleteOperation(one.StepsOf(id))
            ),
        ];

    /// <summary>Each step has a timer of its own, so that steps of one graph can end in one transaction.</summary>
    public static PutOperation Timer(JobKeys keys, string id, JobRecord record, DateTimeOffset time) =>
        new(keys.TimerAt(time, id), record.IsStep ? "step"u8.ToArray() : default);

    /// <summary>A far job costs the workers nothing while it is parked.</summary>
    private static bool IsParkedAtFirst(JobRecord record) =>
        record.IsGraph || record.DueAt - record.CreatedAt > (record.ConcurrencyKey is null ? 2 * Lead : TimeSpan.Zero);

    private static Operation[] Add(JobKeys keys, string id, JobRecord record) =>
        IsParkedAtFirst(record) ? Park(keys, id, record, record.CreatedAt) : [keys.Open.Put(id, record.ToBytes())];

    private static Operation[] TakePlace(JobKeys keys, string id, JobRecord record)
    {
        Operation[] park = [keys.Open.Delete(id), .. Park(keys, id, record, record.CreatedAt)];
        Operation[] release = Release(keys, id, record);

        // A put would keep the old job's place, which may be ahead of a job of its concurrency key that runs (J8).
        return IsParkedAtFirst(record) ? park
            : record.ConcurrencyKey is null ? release
            : [new NestedOperation(new([Missing(keys.Open[id])], release, park))];
    }

    private static Operation[] Clear(JobKeys keys, string id, ReadOnlyMemory<byte> payload) =>
        [
            .. Revive(keys, id),
            keys.Progress.Delete(id),
            payload.IsEmpty ? keys.Payload.Delete(id) : keys.Payload.Put(id, payload),
        ];

    /// <summary>A job that is done has no progress, so its result takes that key.</summary>
    private static Operation Result(JobKeys keys, string id, ReadOnlyMemory<byte> result, long lease)
    {
        if (result.IsEmpty)
        {
            return keys.Progress.Delete(id);
        }

        return new PutOperation(keys.Progress[id], result) { Lease = lease };
    }

    private static JobKeys.Family[] Families(JobKeys keys) =>
        [
            keys.Claim,
            keys.Open,
            keys.Parked,
            keys.Ended,
            keys.Payload,
            keys.Progress,
            keys.Dead,
            keys.Cancelled,
            keys.DoneGraph,
        ];
}
