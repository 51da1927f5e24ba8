using Loom.Core.Transactions;

namespace Loom.Jobs;

/// <summary>
/// One job as a read has found it: its record, the key prefix that shows its state, and the revisions of its key.
/// </summary>
internal sealed class StoredJob(string id, JobRecord record, JobKeys.Folder folder, long created, long modified)
{
    public string Id => id;

    public JobRecord Record => record;

    public JobKeys.Folder Folder => folder;

    public JobState State => record.State;

    /// <summary>
    /// The revision at which the job's key moved to the prefix of its current state. For a running job, this is the
    /// fencing token of its worker's claim.
    /// </summary>
    public long CreateRevision => created;

    public long ModRevision => modified;

    public byte[] Key => field ??= folder[id];

    /// <summary>A condition that holds only if the job has not changed since it was read.</summary>
    public Compare Unchanged => Conditions.ModRevision(Key) == modified;

    /// <summary>
    /// Deserializes a job that was found under the key prefix <paramref name="folder"/>, which decides the job's state.
    /// A job that has just become ready gets the revision of that write as its age in the queue
    /// (<see cref="JobRecord.Turn"/>).
    /// </summary>
    public static StoredJob Of(JobKeys keys, JobKeys.Folder folder, string id, KeyValue pair)
    {
        JobRecord record = JobRecord.Read(pair.Value);
        record.State = folder.State switch
        {
            JobState.Parked => JobState.Waiting,
            null => record.State == JobState.Cancelled ? record.State : JobState.Dead,
            { } state => state,
        };
        if (!ParentLink.IsWellFormed(keys, folder, id, record))
        {
            record = ParentLink.Removed(record);
        }

        if (record.Turn == 0 && folder == keys.Ready && pair.ModRevision.Number != OwnWrites.Uncommitted)
        {
            record.Turn = pair.ModRevision.Number;
        }

        return new StoredJob(id, record, folder, pair.CreateRevision.Number, pair.ModRevision.Number);
    }

    /// <summary>
    /// Returns a job, given the results of reading its id under each key prefix of
    /// <see cref="JobKeys.FoldersOf(string)"/>. It returns null if none of them has the job.
    /// </summary>
    public static StoredJob? Of(JobKeys keys, string id, IEnumerable<KeyValue?> pairs) =>
        keys.FoldersOf(id)
            .Zip(pairs, (folder, pair) => pair is null ? null : Of(keys, folder, id, pair))
            .FirstOrDefault(job => job is not null);

    /// <summary>
    /// Returns conditions that hold only while a job is as a read has found it. If <paramref name="job"/> is null, they
    /// require that there is still no job with this id.
    /// </summary>
    public static Compare[] ConditionsOf(JobKeys keys, string id, StoredJob? job) =>
        job is null ? [.. keys.FoldersOf(id).Select(one => Conditions.ModRevision(one[id]) == 0)] : [job.Unchanged];
}
