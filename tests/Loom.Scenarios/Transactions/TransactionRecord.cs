namespace Loom.Scenarios.Transactions;

internal enum StepKind
{
    Get,
    Range,
    Last,
    Count,
    Index,
    Put,
    Delete,
}

/// <summary>What a checker can find. A process can be told to leave the reads open that cause it.</summary>
internal enum Anomaly
{
    None,
    LostUpdate,
    WriteSkew,
    Phantom,
    Order,
}

/// <summary>A record of the map. Each write has its own stamp, so a read names the write that it saw.</summary>
internal sealed record Row(int Group, string Stamp);

/// <param name="Kind">What the step does.</param>
/// <param name="Key">The key, or the first key of the range.</param>
/// <param name="Number">The end of the range, or the group that is put or looked up.</param>
/// <param name="Seen">Of a read: "key=stamp" for each record, or the count.</param>
internal sealed record Step(StepKind Kind, int Key, int Number, string[] Seen)
{
    public bool Writes => Kind is StepKind.Put or StepKind.Delete;
}

/// <summary>The run of a function that counted. Times are of the machine's monotonic clock, which all processes share.</summary>
/// <param name="Id">Unique among all processes.</param>
/// <param name="Steps">Its reads and writes, in their order.</param>
/// <param name="Began">When the call began.</param>
/// <param name="Ended">When the call returned. Never, if its outcome was unknown.</param>
/// <param name="Revision">The revision of its writes, or that which it has read if it has none.</param>
internal sealed record TransactionRecord(
    string Id,
    Step[] Steps,
    long Began,
    long Ended = long.MaxValue,
    long Revision = 0
)
{
    /// <summary>Whether it ran on the writes of earlier transactions of its group.</summary>
    public bool FollowedOthers { get; init; }

    public bool Writes => Steps.Any(step => step.Writes);
}
