using Loom.Store.Transactions;

namespace Loom.Jobs;

/// <summary>One job as a read found it.</summary>
internal sealed class StoredJob(string id, JobRecord record, JobKeys.Family folder, long created, long modified)
{
    public string Id => id;

    public JobRecord Record => record;

    public JobKeys.Family Folder => folder;

    public JobState State => record.State;

    /// <summary>For a job that runs, this is the fence of its claim.</summary>
    public long CreateRevision => created;

    public long ModRevision => modified;

    public byte[] Key => field ??= folder[id];

    /// <summary>Holds while the job is the one that was read.</summary>
    public Compare Unchanged => Conditions.ModRevision(Key) == modified;

    public static StoredJob Of(JobKeys keys, JobKeys.Family folder, string id, KeyValue pair)
    {
        JobRecord record = JobRecord.Read(pair.Value);
        record.State = folder.State ?? (record.State == JobState.Cancelled ? record.State : JobState.Dead);
        if (record.Turn == 0 && folder == keys.Ready && pair.ModRevision.Number != OwnWrites.Uncommitted)
        {
            record.Turn = pair.ModRevision.Number;
        }

        return new StoredJob(id, record, folder, pair.CreateRevision.Number, pair.ModRevision.Number);
    }

    /// <summary>The job among the results of reading its key in each of <see cref="JobKeys.FoldersOf(string)"/>.</summary>
    public static StoredJob? Of(JobKeys keys, string id, IEnumerable<KeyValue?> pairs) =>
        keys.FoldersOf(id)
            .Zip(pairs, (folder, pair) => pair is null ? null : Of(keys, folder, id, pair))
            .FirstOrDefault(job => job is not null);

    /// <summary>They hold while the job is as a read found it, also if it found none.</summary>
    public static Compare[] ConditionsOf(JobKeys keys, string id, StoredJob? job) =>
        job is null ? [.. keys.FoldersOf(id).Select(one => Conditions.ModRevision(one[id]) == 0)] : [job.Unchanged];
}
