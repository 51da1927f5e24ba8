using System.Text.RegularExpressions;

namespace Loom.Jobs;

/// <summary>Checks the fields with which a stored job names its parent, before anything is written there (rule J15).</summary>
/// <remarks>
/// A user who may enqueue can write any record into that queue, while an embedded worker has all rights. A child's data
/// lies within that of its parent, so a forged parent would let that producer write where it has no permission.
/// </remarks>
internal static partial class ParentLink
{
    [GeneratedRegex("^" + JobKeys.Root + @"[^/]+/data/[0-9a-f]+-[0-9a-f]+/(?:children/[0-9a-f]+/)*\z")]
    private static partial Regex DataFolder { get; }

    /// <summary>Returns whether a record names only keys of the form that Loom itself would give it. It reads nothing.</summary>
    public static bool IsWellFormed(JobKeys keys, JobKeys.Folder folder, string id, JobRecord job)
    {
        if (HasNoParent(job))
        {
            return job.Replacement() is not { } next || (HasNoParent(next) && next.Next.IsEmpty);
        }

        return job is { ParentData: { } data, ParentQueue: { } queue, Next.IsEmpty: true }
            && folder != keys.Dead
            && folder != keys.Cancelled
            && id.Contains(JobKeys.ChildSeparator, StringComparison.Ordinal)
            && (queue == keys.Queue || JobKeys.IsName(queue))
            && DataFolder.IsMatch(data)
            && (job.StopKeys is null || AreAbove(job.StopKeys, data));
    }

    /// <summary>Returns whether a well-formed record names keys outside its own queue, and so needs its parent's word.</summary>
    public static bool LeavesQueue(JobKeys keys, JobRecord job)
    {
        if (job.ParentData is null)
        {
            return false;
        }

        ReadOnlySpan<char> path = job.ParentData.AsSpan(JobKeys.Root.Length);
        return job.ParentQueue != keys.Queue || !path[..path.IndexOf('/')].SequenceEqual(keys.Queue);
    }

    /// <summary>Returns whether a child's record names this job of this queue as its parent.</summary>
    public static bool Names(JobRecord child, JobKeys keys, JobRecord parent) =>
        child.ParentQueue == keys.Queue && child.ParentData == keys.DataOf(parent).Text("");

    public static bool IsSame(JobRecord one, JobRecord other) =>
        one.Nonce == other.Nonce && one.ParentData == other.ParentData && one.ParentQueue == other.ParentQueue;

    /// <summary>
    /// Returns a job as it may be changed: as it is if it stays within its queue or its parent has called it, and otherwise
    /// as <see cref="Removed"/> makes it. Only a job that leaves its queue costs a read.
    /// </summary>
    /// <param name="run">Reads a state that is at least as new as the job.</param>
    /// <param name="keys">The keys of the job's queue.</param>
    /// <param name="job">The job as it is stored, or null.</param>
    /// <param name="token">Cancels the wait.</param>
    public static async ValueTask<StoredJob?> CheckedAsync(
        TransactionRunner run,
        JobKeys keys,
        StoredJob? job,
        CancellationToken token
    )
    {
        if (
            job is null
            || !LeavesQueue(keys, job.Record)
            || await IsCalledAsync(run, keys, job, token).ConfigureAwait(false)
        )
        {
            return job;
        }

        return new StoredJob(job.Id, Removed(job.Record), job.Folder, job.CreateRevision, job.ModRevision);
    }

    /// <summary>Returns a record without the keys that it names. An open job then ends as dead, and no handler runs.</summary>
    public static JobRecord Removed(JobRecord job)
    {
        JobRecord alone = job with { ParentData = null, ParentQueue = null, StopKeys = null, Next = default };
        if (!job.IsOpen)
        {
            return alone;
        }

        return alone with
        {
            EndsAs = JobState.Dead,
            HasSteps = false,
            HasUndo = false,
            Error =
                "The job names a parent that has not called it. That parent was removed, or another program wrote the job's key. Nothing was written outside this queue.",
        };
    }

    private static bool HasNoParent(JobRecord job) => job is { ParentData: null, ParentQueue: null, StopKeys: null };

    /// <summary>Returns whether each of these stop keys belongs to a job whose data contains this folder.</summary>
    private static bool AreAbove(ReadOnlySpan<char> stopKeys, string data)
    {
        foreach (Range line in stopKeys.Split('\n'))
        {
            ReadOnlySpan<char> key = stopKeys[line];
            ReadOnlySpan<char> folder = key[..(key.LastIndexOf('/') + 1)];
            if (!data.AsSpan().StartsWith(folder, StringComparison.Ordinal) || !DataFolder.IsMatch(folder))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether the named parent exists, and has this child in its journal. Either of the two may lie in the
    /// child's own queue and be forged too, so the record vouches for the parent's queue, and the journal for its data.
    /// </summary>
    private static async Task<bool> IsCalledAsync(
        TransactionRunner run,
        JobKeys keys,
        StoredJob child,
        CancellationToken token
    )
    {
        JobKeys parentKeys = new(child.Record.ParentQueue!);
        string parentId = JobKeys.ParentOf(child.Id)!;
        string key = StepRecord.KeyOf(JobStepKind.Child, child.Id[(parentId.Length + JobKeys.ChildSeparator.Length)..]);
        Operation readEntry = JobKeys.StepsOfParent(child.Record).Get(key);
        try
        {
            (StoredJob? parent, OperationResult[] read, _) = await new JobReads(run, parentKeys)
                .JobAsync(parentId, [readEntry], token)
                .ConfigureAwait(false);
            if (
                parent is null
                || !Names(child.Record, parentKeys, parent.Record)
                || JobReads.PairOf(read[0]) is not { } pair
            )
            {
                return false;
            }

            StepRecord entry = StepRecord.Read(key, pair.Value, pair.ModRevision.Number);
            return entry.Queue == keys.Queue && IsSame(JobRecord.Read(entry.Child), child.Record);
        }
        catch (LoomException lost) when (lost.Code == LoomErrorCode.Corruption)
        {
            // The parent meets the same entry, and reports it.
            return false;
        }
    }
}
