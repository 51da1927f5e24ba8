using Loom.Store.Model;
using Loom.Store.Records;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>The operations that store a change of a job. Their callers add the conditions.</summary>
internal static class JobWrites
{
    public const string Payload = "payload";
    public const string Progress = "progress";

    /// <summary>Each change of a job goes through here, so the keys beside its record always agree with it (J1).</summary>
    /// <param name="keys">Of the job's queue.</param>
    /// <param name="id">The job's id.</param>
    /// <param name="from">Null: there is no such job yet.</param>
    /// <param name="to">Null: the job is forgotten. Unless another waits for its place, these are deletes, which a full store takes.</param>
    /// <param name="now">The date.</param>
    /// <param name="lease">For the record of a job that is done.</param>
    public static List<Operation> Move(
        JobKeys keys,
        string id,
        StoredJob? from,
        JobRecord? to,
        DateTimeOffset now,
        long lease = 0
    )
    {
        List<Operation> writes = new(2);

        // A job that is already past its deadline is still stored as waiting. A worker then ends it in the usual way,
        // which tells its parent and starts its retention.
        bool isNew = from is null && to is { State: JobState.Waiting, EndsAs: null };
        if (!isNew)
        {
            to = to?.Settled(now);
        }

        JobRecord? last = to ?? from?.Record;
        to = to is null ? last?.Replacement() : to.Successor() ?? to;
        JobKeys.Family? folder = to is null ? null : FolderOf(keys, id, to, now);

        // The put comes first, so a worker's view never finds the job gone between the two.
        if (to is not null)
        {
            writes.Add(
                new PutOperation(folder![id], to.ToBytes()) { Lease = new LeaseId(folder == keys.Done ? lease : 0) }
            );
        }

        if (from is not null && from.Folder != folder)
        {
            writes.Add(new DeleteOperation(KeyRange.Single(from.Key)));
        }

        Marks before = Marks.Of(keys, id, from?.Record, from?.Folder);
        Marks after = Marks.Of(keys, id, to, folder);
        Swap(before.Timer, after.Timer, writes);
        Swap(before.Order, after.Order, writes);
        Swap(before.Slot, after.Slot, writes);
        Swap(before.Stop, after.Stop, writes);
        if (from is not null && before.Stop is null && after.Stop is not null && to!.HasSteps)
        {
            // Any worker then stops its children, even if none is free to run the job (J13).
            writes.Add(keys.Wake.Put(id + '\t'));
        }

        if (from is not null && to is not null)
        {
            writes.AddRange(DropsOfRestart(keys, from.Record, to));
        }

        if (from is { Record.IsOpen: true } && to is { IsOpen: false })
        {
            AddEnd(keys, id, from.Record, to, writes);
        }

        DropData(keys, from?.Record.HasPayload == true ? from.Record : last, to, writes);
        DropData(keys, from?.Record.Next is { IsEmpty: false } next ? JobRecord.Read(next) : null, to, writes);
        return writes;
    }

    /// <summary>Adds a job, or lets it take the place of one as soon as that one may go.</summary>
    public static List<Operation> Add(JobKeys keys, NewJob job, StoredJob? old, DateTimeOffset now)
    {
        JobRecord stored = old is null ? job.Record : old.Record with { Next = job.Record.ToBytes() };
        List<Operation> writes = Move(keys, job.Id, old, stored, now);
        if (job.Record.HasPayload)
        {
            writes.Add(keys.DataOf(job.Record).Put(Payload, job.Payload));
        }

        return writes;
    }

    /// <summary>Adds a job unless its id is taken. A replica refuses it if it would use the reserve of the quota (J5).</summary>
    public static Transaction AddIfFree(JobKeys keys, NewJob job)
    {
        List<Compare> isFree = [Backlog.IsNewWork(keys.Ready[job.Id])];
        if (job.HasOwnId)
        {
            isFree.AddRange(keys.FoldersOf(job.Id).Where(one => one != keys.Ready).Select(one => Missing(one[job.Id])));
        }

        return new(isFree, Add(keys, job, null, job.Record.CreatedAt), []);
    }

    /// <summary>Does nothing. By it a member knows an enqueue that has no condition of its own (J5).</summary>
    public static Operation MarkAsEnqueue(JobKeys keys, string id) =>
        new NestedOperation(new([Backlog.IsNewWork(keys.Ready[id])], [], []));

    /// <summary>Lets a job that has ended go on. One that was undone begins anew (J13).</summary>
    public static JobRecord Revive(JobRecord job, DateTimeOffset now) =>
        job is { IsUndone: true, EndsAs: null } ? job.Revived(now).Restarted() : job.Revived(now);

    /// <summary>What a job that begins anew no longer needs. It keeps its unread signals, and the ids of its last signals.</summary>
    public static Operation[] DropsOfRestart(JobKeys keys, JobRecord before, JobRecord after) =>
        after.Nonce == before.Nonce && after.Restarts > before.Restarts
            ?
            [
                new DeleteOperation(keys.StepsOf(after).All),
                new DeleteOperation(keys.ChildrenOf(after).All),
                keys.DataOf(after).Delete(Progress),
            ]
            : [];

    private static JobKeys.Family FolderOf(JobKeys keys, string id, JobRecord job, DateTimeOffset now) =>
        job.State switch
        {
            JobState.Waiting => job.IsParked(now) ? keys.Parked : keys.Ready,
            JobState.Running => keys.Running,
            JobState.Done => keys.Done,
            _ when JobKeys.ParentOf(id) is not null => keys.FailedChild,
            JobState.Cancelled => keys.Cancelled,
            _ => keys.Dead,
        };

    private static void Swap(byte[]? before, byte[]? after, List<Operation> writes)
    {
        if (!before.AsSpan().SequenceEqual(after))
        {
            writes.AddRange(before is null ? [] : (Operation[])[new DeleteOperation(KeyRange.Single(before))]);
            writes.AddRange(after is null ? [] : (Operation[])[new PutOperation(after, default)]);
        }
    }

    private static void AddEnd(JobKeys keys, string id, JobRecord open, JobRecord ended, List<Operation> writes)
    {
        if (ended.State != JobState.Done && ended.ExpiresAt is null)
        {
            // Only a worker knows how long to keep the job.
            writes.Add(keys.Wake.Put(id + '\t'));
        }

        if (ended is { ParentData: { } data, ParentQueue: { } queue } && JobKeys.ParentOf(id) is { } parent)
        {
            // Blind writes, so that the children of one parent do not conflict (J11).
            string name = id[(parent.Length + JobKeys.ChildSeparator.Length)..];
            writes.Add(new JobKeys.Family(data + "steps/").Put(StepEntries.Outcome + name, ended.ToBytes()));
            writes.Add((queue == keys.Queue ? keys : new JobKeys(queue)).Wake.Put($"{parent}\t{name}"));
        }
        else if (ended.State == JobState.Done && (open.HasPayload || ended.HasProgress))
        {
            writes.AddRange(keys.DataOf(ended).Delete(Payload), keys.DataOf(ended).Delete(Progress));
        }
    }

    private static void DropData(JobKeys keys, JobRecord? job, JobRecord? stays, List<Operation> writes)
    {
        if (
            job is { ParentData: null }
            && (job.HasPayload || job.HasProgress || job.HasSteps || job.HasJournal)
            && job.Nonce != stays?.Nonce
            && job.Nonce != stays?.Replacement()?.Nonce
        )
        {
            writes.Add(new DeleteOperation(keys.DataOf(job).All));
        }
    }

    /// <summary>The empty keys that exist beside a record.</summary>
    private readonly record struct Marks(byte[]? Timer, byte[]? Order, byte[]? Slot, byte[]? Stop)
    {
        public static Marks Of(JobKeys keys, string id, JobRecord? job, JobKeys.Family? folder)
        {
            if (job is null)
            {
                return default;
            }

            bool isParked = folder == keys.Parked;
            DateTimeOffset? deadline = job.EndsAs is null ? job.DeadlineAt : null;
            DateTimeOffset? timer =
                !job.IsOpen ? job.ExpiresAt
                : isParked && job.ReleaseAt < (deadline ?? JobRecord.Never) ? job.ReleaseAt
                : deadline;
            return new(
                timer is { } time
                    ? keys.TimerAt(time, id, isParked && job is { OrderKey: not null, Turn: 0 } ? job.Sequence : null)
                    : null,
                isParked && job is { OrderKey: { } key, Turn: > 0 } ? keys.Order[key] : null,
                job is { State: JobState.Running, ConcurrencyKey: not null } ? keys.SlotOf(job) : null,
                job is { IsOpen: true, EndsAs: not null } ? KeyText.Bytes(keys.StopKeyOf(job)) : null
            );
        }
    }
}

/// <summary>A job that is not stored yet.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Record">Its record, with a small payload.</param>
/// <param name="Payload">The whole payload.</param>
/// <param name="HasOwnId">The caller has chosen the id, so it may be taken.</param>
internal sealed record NewJob(string Id, JobRecord Record, ReadOnlyMemory<byte> Payload, bool HasOwnId)
{
    public static NewJob Of(string? id, JobRecord record, ReadOnlyMemory<byte> payload) =>
        new(id ?? Guid.CreateVersion7().ToString("N"), record.With(payload), payload, id is not null);
}
