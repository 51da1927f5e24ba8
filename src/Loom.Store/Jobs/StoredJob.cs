using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>One job as a read found it.</summary>
/// <param name="Record">Its record.</param>
/// <param name="State">Its state, which for an open job depends on its claim.</param>
/// <param name="Unchanged">Holds while the record is the one that was read.</param>
internal sealed record StoredJob(JobRecord Record, JobState State, Compare Unchanged)
{
    public bool IsOpen => State is JobState.Waiting or JobState.Running;

    public static StoredJob Open(KeyValue pair, bool isClaimed) =>
        new(
            JobRecord.Read(pair.Value),
            isClaimed ? JobState.Running : JobState.Waiting,
            ModRevision(pair.Key) == pair.ModRevision
        );

    public static StoredJob Ended(KeyValue pair)
    {
        JobRecord record = JobRecord.Read(pair.Value);
        JobState state = record.State is JobState.Done or JobState.Cancelled ? record.State : JobState.Dead;
        return new StoredJob(record, state, ModRevision(pair.Key) == pair.ModRevision);
    }
}
