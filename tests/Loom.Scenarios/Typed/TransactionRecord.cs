namespace Loom.Scenarios.Typed;

internal enum StepKind
{
    Get,
    Range,
    Last,
    Count,
    Index,
    Put,
    Delete,

    /// <summary>A <see cref="RandomQuery"/> in the transaction.</summary>
    Query,

    /// <summary>A <see cref="RandomQuery"/> that runs before the transaction, and is no part of it.</summary>
    QueryBefore,
}

/// <summary>What a checker can find. A process can be told to cause most of them on purpose.</summary>
internal enum Anomaly
{
    None,
    LostUpdate,
    WriteSkew,
    Phantom,
    Order,
    LostWrite,
    AppliedTwice,
    FailedButApplied,
    WrongState,
    WrongIndex,
    WrongQuery,
    Duplicate,
    UnexpectedError,
    Stall,
}

/// <summary>What a call was told.</summary>
internal enum CallEnd
{
    Unknown,
    Committed,

    /// <summary>The store has refused it for a reason that the workload provokes.</summary>
    Refused,

    /// <summary>It has met an outage, and may be retried.</summary>
    NotApplied,

    /// <summary>It has failed with an error that no kill, pause or cut explains.</summary>
    Unexpected,
}

internal sealed record Finding(Anomaly Kind, string What);

/// <summary>A record of the map. Each write has its own stamp, so a read names the write that it saw.</summary>
internal sealed record Row(int Group, string Stamp);

/// <param name="Kind">What the step does.</param>
/// <param name="Key">The key, or the first key of the range.</param>
/// <param name="Number">The end of the range, the seed of a query, or the group or number that is put, added or looked up.</param>
/// <param name="Seen">Of a read: "key=stamp" for each record, or the count.</param>
internal sealed record Step(StepKind Kind, int Key, int Number, string[] Seen)
{
    /// <summary>The revision that a <see cref="StepKind.QueryBefore"/> has read.</summary>
    public long Revision { get; init; }

    public bool Writes => Kind is StepKind.Put or StepKind.Delete;
}

/// <summary>The run of a function that counted. Times are of the machine's monotonic clock, which all processes share.</summary>
/// <param name="Id">Unique among all processes.</param>
/// <param name="Steps">Its reads and writes, in their order.</param>
/// <param name="Began">When the call began.</param>
/// <param name="Ended">When the call returned. The record in the store does not know that, and says never.</param>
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

    public string Map { get; init; } = "";

    /// <summary>The version of the application that made the call.</summary>
    public int Version { get; init; }

    public CallEnd End { get; init; }

    public string? Error { get; init; }

    /// <summary>Whether its process was the leader when the call returned.</summary>
    public bool WasLeader { get; init; }

    public bool HasFailed => End is not (CallEnd.Committed or CallEnd.Refused);

    public bool Writes => Steps.Any(step => step.Writes);
}
