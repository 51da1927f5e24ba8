using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>The operations that move a job from one state to the next. Their callers add the conditions.</summary>
internal static class JobWrites
{
    /// <summary>Adds a job with a new id. Nested, so that a job that exists already does not fail the caller's transaction.</summary>
    public static NestedOperation Enqueue(JobKeys keys, string id, JobRecord record, ReadOnlyMemory<byte> payload) =>
        new(
            new Transaction(
                [Missing(keys.Open[id]), Missing(keys.Ended[id])],
                payload.IsEmpty
                    ? [new PutOperation(keys.Open[id], record.ToBytes())]
                    : [new PutOperation(keys.Open[id], record.ToBytes()), new PutOperation(keys.Payload[id], payload)],
                []
            )
        );

    /// <summary>Adds a job in place of a dead or cancelled one. Of the jobs that have ended, only a done one has a lease.</summary>
    public static NestedOperation EnqueueKeyed(
        JobKeys keys,
        string id,
        JobRecord record,
        ReadOnlyMemory<byte> payload
    ) =>
        new(
            new Transaction(
                [Missing(keys.Open[id]), Lease(keys.Ended[id]) == 0],
                [
                    keys.Ended.Delete(id),
                    keys.Progress.Delete(id),
                    new PutOperation(keys.Open[id], record.ToBytes()),
                    payload.IsEmpty ? keys.Payload.Delete(id) : new PutOperation(keys.Payload[id], payload),
                ],
                []
            )
        );

    /// <summary>The job waits again, with its payload and progress.</summary>
    public static Operation[] Wait(JobKeys keys, string id, JobRecord record) =>
        [keys.Claim.Delete(id), new PutOperation(keys.Open[id], record.ToBytes())];

    /// <summary>The job is dead or cancelled. Payload and progress stay for a retry.</summary>
    public static Operation[] PutAside(JobKeys keys, string id, JobRecord record) =>
        [keys.Claim.Delete(id), keys.Open.Delete(id), new PutOperation(keys.Ended[id], record.ToBytes())];

    public static Operation[] Revive(JobKeys keys, string id, JobRecord record) =>
        [keys.Ended.Delete(id), new PutOperation(keys.Open[id], record.ToBytes())];

    /// <summary>Only the record stays, until its lease ends.</summary>
    public static Operation[] Finish(JobKeys keys, string id, JobRecord record, long lease) =>
        [.. Forget(keys, id), new PutOperation(keys.Ended[id], record.ToBytes()) { Lease = lease }];

    /// <summary>Nothing of an open job stays. These are deletes only, so a full store takes them.</summary>
    public static Operation[] Forget(JobKeys keys, string id) =>
        [keys.Claim.Delete(id), keys.Open.Delete(id), keys.Payload.Delete(id), keys.Progress.Delete(id)];

    public static Operation[] Remove(JobKeys keys, string id) =>
        [keys.Ended.Delete(id), keys.Payload.Delete(id), keys.Progress.Delete(id)];
}
