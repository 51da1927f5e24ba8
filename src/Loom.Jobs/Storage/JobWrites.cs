using Loom.Core.Model;
using Loom.Core.Records;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>Turns a change of a job into the operations that store it.</summary>
/// <remarks>
/// <para>A job is more than its record. Depending on its state, it also has a timer, a mark for its order key, a slot
/// of its concurrency key, a stop key and a folder of data. A forgotten timer would leave a job waiting for ever, and a
/// forgotten slot would block other jobs.</para>
/// <para>So every change goes through <see cref="Move"/>, which derives these keys from the old and the new record, and
/// writes the difference. Two things must hold:</para>
/// <list type="bullet">
/// <item>The caller sends all returned operations in one transaction, so the extra keys always agree with the record
/// (rule J6).</item>
/// <item>The caller adds the condition that the job is still as it was read, usually <see cref="StoredJob.Unchanged"/>.
/// So of two concurrent changes, only one is applied (rule J1).</item>
/// </list>
/// </remarks>
internal static class JobWrites
{
    public const string Payload = "payload";
    public const string Progress = "progress";

    /// <summary>
    /// Returns the operations that replace one record of a job with another. They move its key to the prefix of its new
    /// state, update the keys that belong to it, and tell its parent if it has ended.
    /// </summary>
    /// <param name="keys">The keys of the job's queue.</param>
    /// <param name="id">The job's id.</param>
    /// <param name="from">The job as it is stored, or null if it is new.</param>
    /// <param name="to">
    /// The new record, or null to delete the job. Unless another job waits to replace it, a delete needs no put, so
    /// even a full store accepts it.
    /// </param>
    /// <param name="now">The cluster's date.</param>
    /// <param name="lease">
    /// The lease that deletes the record after its retention. It is used only if the job is done.
    /// </param>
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

        if (from?.State == JobState.Running && to is { State: JobState.Waiting, DueSince: null })
        {
            to = to with { WokenAt = now };
        }

        JobRecord? last = to ?? from?.Record;
        to = to is null ? last?.Replacement() : to.Successor() ?? to;
        JobKeys.Folder? folder = to is null ? null : FolderOf(keys, id, to, now);

        // The put comes before the delete, so that a worker which applies the events one by one never finds the job
        // missing.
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

        if (from is { Record: { HasOwnId: true, ExpiresAt: null } } && from.Folder == keys.Done)
        {
            // A lease deletes such a job, so its completion has already stored the record that keeps its id.
            writes.Add(keys.Remembered.Delete(id));
        }

        Marks before = Marks.Of(keys, id, from?.Record, from?.Folder);
        Marks after = Marks.Of(keys, id, to, folder);
        Swap(before.Timer, after.Timer, writes);
        Swap(before.Order, after.Order, writes);
        Swap(before.Slot, after.Slot, writes);
        Swap(before.Stop, after.Stop, writes);
        Swap(before.Mailbox, after.Mailbox, writes);
        Swap(before.Undo, after.Undo, writes);
        if (from is not null && !MayHaveChildrenToStop(from.Record) && MayHaveChildrenToStop(to))
        {
            // With this wake key any worker stops the children, even if no worker is free to run the job itself
            // (rule J13). The stop may be older than this change: a record shows steps only after its first claim.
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

    /// <summary>
    /// Returns the operations that add a job. If <paramref name="old"/> has the same id, the new job replaces it, at
    /// once or as soon as the old job may go (see <see cref="JobRecord.Successor"/>).
    /// </summary>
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

    /// <summary>
    /// Returns a transaction that adds a job unless its id is taken. It is marked as new work, so a replica refuses it
    /// if it would use the part of the quota that is reserved for running jobs (rule J5).
    /// </summary>
    public static Transaction AddIfFree(JobKeys keys, NewJob job)
    {
        List<Compare> isFree = [Missing(keys.Ready[job.Id])];
        if (job.HasOwnId)
        {
            isFree.AddRange(keys.FoldersOf(job.Id).Where(one => one != keys.Ready).Select(one => Missing(one[job.Id])));
        }

        return new(isFree, Add(keys, job, null, job.Record.CreatedAt), []) { BacklogRole = BacklogRole.NewWork };
    }

    /// <summary>
    /// An operation that changes nothing, but marks its transaction as new work. An enqueue that is only a list of
    /// writes needs it, so that a replica can refuse the enqueue when the store is nearly full (rule J5).
    /// </summary>
    public static Operation EnqueueMark { get; } =
        new NestedOperation(new([], [], []) { BacklogRole = BacklogRole.NewWork });

    /// <summary>
    /// Returns the deletes of a job's journal, children and progress if the change restarts the job, and otherwise
    /// nothing. The job keeps its signals and their ids.
    /// </summary>
    private static Operation[] DropsOfRestart(JobKeys keys, JobRecord before, JobRecord after) =>
        after.Nonce == before.Nonce && after.Restarts > before.Restarts
            ?
            [
                new DeleteOperation(keys.StepsOf(after).All),
                new DeleteOperation(keys.ChildrenOf(after).All),
                keys.DataOf(after).Delete(Progress),
            ]
            : [];

    private static bool MayHaveChildrenToStop(JobRecord? job) =>
        job is { IsOpen: true, EndsAs: not null, HasSteps: true };

    private static JobKeys.Folder FolderOf(JobKeys keys, string id, JobRecord job, DateTimeOffset now) =>
        job.State switch
        {
            JobState.Waiting when job.IsParked => keys.Parked,
            JobState.Waiting => job.IsDueLater(now) ? keys.Later : keys.Ready,
            JobState.Running => keys.Running,
            JobState.Done => job.IsOnlyId ? keys.Remembered : keys.Done,
            _ when JobKeys.ParentOf(id) is not null => keys.FailedChild,
            JobState.Cancelled => keys.Cancelled,
            _ => keys.Dead,
        };

    /// <summary>
    /// Adds the writes that delete the marker key <paramref name="before"/> and put the marker key
    /// <paramref name="after"/>, which has no value, unless both are the same. Either key may be null.
    /// </summary>
    private static void Swap(byte[]? before, byte[]? after, List<Operation> writes)
    {
        if (before.AsSpan().SequenceEqual(after))
        {
            return;
        }

        if (before is not null)
        {
            writes.Add(new DeleteOperation(KeyRange.Single(before)));
        }

        if (after is not null)
        {
            writes.Add(new PutOperation(after, default));
        }
    }

    /// <summary>
    /// Adds the writes that follow when a job ends. A child reports to its parent, and a plain job that is done drops
    /// its payload and progress.
    /// </summary>
    private static void AddEnd(JobKeys keys, string id, JobRecord open, JobRecord ended, List<Operation> writes)
    {
        if (ended.State != JobState.Done && ended.ExpiresAt is null)
        {
            // The retention is an option of the workers, so a worker must check the job and set when it expires.
            writes.Add(keys.Wake.Put(id + '\t'));
        }

        if (ended is { ParentData: not null, ParentQueue: { } queue } && JobKeys.ParentOf(id) is { } parent)
        {
            // These writes depend on no read of the parent, so children that end together do not conflict (rule J11).
            string name = id[(parent.Length + JobKeys.ChildSeparator.Length)..];
            writes.Add(JobKeys.StepsOfParent(ended).Put(StepEntries.Outcome + name, ended.ToBytes()));
            writes.Add((queue == keys.Queue ? keys : new JobKeys(queue)).Wake.Put($"{parent}\t{name}"));
        }
        else if (ended is { State: JobState.Done, HasSteps: false } && (open.HasPayload || ended.HasProgress))
        {
            writes.AddRange(keys.DataOf(ended).Delete(Payload), keys.DataOf(ended).Delete(Progress));
        }
    }

    /// <summary>
    /// Adds the delete of a job's data folder, unless the record that stays, or its replacement, still uses that
    /// folder. A child's data is deleted only with its parent's.
    /// </summary>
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

    /// <summary>
    /// The keys without a value that must exist beside a job's record: its timer, the marks that hold its order key and
    /// its concurrency key, and the marks that it is being stopped, takes signals or is half done.
    /// Each is null if it is not needed.
    /// </summary>
    private readonly record struct Marks(
        byte[]? Timer,
        byte[]? Order,
        byte[]? Slot,
        byte[]? Stop,
        byte[]? Mailbox,
        byte[]? Undo
    )
    {
        public static Marks Of(JobKeys keys, string id, JobRecord? job, JobKeys.Folder? folder)
        {
            if (job is null)
            {
                return default;
            }

            bool isLater = folder == keys.Later;
            return new(
                TimeOfTimer(job, isLater) is { } time
                    ? keys.TimerAt(time, id, isLater && job is { OrderKey: not null, Turn: 0 } ? job.Sequence : null)
                    : null,
                isLater && job is { OrderKey: { } key, Turn: > 0 } ? keys.Order[key] : null,
                job is { State: JobState.Running, ConcurrencyKey: not null } ? keys.SlotOf(job) : null,
                job is { IsOpen: true, EndsAs: not null } ? KeyText.Bytes(keys.StopKeyOf(job)) : null,
                job.IsMailboxOpen ? keys.MailboxKeyOf(job) : null,
                job is { IsHalfDone: true, ParentData: null } ? keys.AwaitsUndo[id] : null
            );
        }

        /// <summary>
        /// Returns when a worker must next check a job: when it expires, when it must move to the ready jobs, or at its
        /// deadline or the next check of its children. It returns null if there is no such time.
        /// </summary>
        private static DateTimeOffset? TimeOfTimer(JobRecord job, bool isLater)
        {
            if (!job.IsOpen)
            {
                return job.ExpiresAt;
            }

            DateTimeOffset? deadline = job.EndsAs is null ? job.DeadlineAt : null;
            if (isLater && job.CheckChildrenAt < (deadline ?? JobRecord.Never))
            {
                deadline = job.CheckChildrenAt;
            }

            return isLater && job.ReleaseAt < (deadline ?? JobRecord.Never) ? job.ReleaseAt : deadline;
        }
    }
}

/// <summary>A job that is not stored yet.</summary>
/// <param name="Id">The job's id.</param>
/// <param name="Record">The job's record, which contains the payload only if that is small.</param>
/// <param name="Payload">The payload, whatever its size.</param>
/// <param name="HasOwnId">Whether the caller has chosen the id, so that another job may already have it.</param>
internal sealed record NewJob(string Id, JobRecord Record, ReadOnlyMemory<byte> Payload, bool HasOwnId)
{
    public static NewJob Of(string? id, JobRecord record, ReadOnlyMemory<byte> payload) =>
        new(id ?? Guid.CreateVersion7().ToString("N"), record.With(payload), payload, id is not null);
}
