using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>One job as a read found it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Record">Its record.</param>
/// <param name="State">Its state, which for an open job depends on its claim.</param>
/// <param name="Unchanged">Holds while the record is the one that was read.</param>
internal sealed record StoredJob(string Id, JobRecord Record, JobState State, Compare Unchanged)
{
    /// <summary>It has not ended.</summary>
    public bool IsOpen => State is JobState.Waiting or JobState.Running;

    public bool IsParked => ParkedSince > 0;

    /// <summary>The revision that parked it; 0: it is not parked.</summary>
    public long ParkedSince { get; private init; }

    public static StoredJob Open(string id, KeyValue pair, bool isClaimed) =>
        new(id, JobRecord.Read(pair.Value), isClaimed ? JobState.Running : JobState.Waiting, Same(pair));

    /// <summary>The record of a graph says Cancelled while its steps are being cancelled.</summary>
    public static StoredJob Parked(string id, KeyValue pair)
    {
        JobRecord record = JobRecord.Read(pair.Value);
        bool runs = record is { IsGraph: true, State: not JobState.Waiting };
        return new StoredJob(id, record, runs ? JobState.Running : JobState.Waiting, Same(pair))
        {
            ParkedSince = pair.CreateRevision.Number,
        };
    }

    public static StoredJob Ended(string id, KeyValue pair)
    {
        JobRecord record = JobRecord.Read(pair.Value);
        JobState state = record.State is JobState.Done or JobState.Cancelled ? record.State : JobState.Dead;
        return new StoredJob(id, record, state, Same(pair));
    }

    public JobInfo ToInfo(string queue) => Record.ToInfo(queue, Id, State);

    private static Compare Same(KeyValue pair) => ModRevision(pair.Key) == pair.ModRevision;
}
