namespace Loom.Raft.Replica;

/// <summary>
/// A caller's request to wait until this replica is up to date enough for a linearizable read (rule R1).
/// </summary>
/// <param name="deadline">The time at which the caller stops waiting, in ns.</param>
/// <param name="caller">The driver's object for the caller. The replica only passes it back.</param>
internal sealed class ReadRequest(long deadline, object? caller = null)
{
    public long Deadline { get; } = deadline;

    public object? Caller { get; } = caller;

    /// <summary>
    /// The term of a read lease, and the index that this lease makes the read wait for (rule G4). If the term is 0, the
    /// read has no lease and the leader is asked for a read index.
    /// </summary>
    public (long Term, long Index) Leased { get; init; }

    /// <summary>
    /// The id of the first request for a read index that was sent after this read arrived. The response to that request
    /// or to any later one serves the read.
    /// </summary>
    internal ulong Round { get; set; }

    /// <summary>
    /// True if the read is completed or abandoned. The barrier removes it from its lists when it next comes across it.
    /// </summary>
    internal bool Done { get; set; }
}

/// <summary>
/// Tells a caller that it may read now, or why it may not. After a success, this replica has applied the log at least
/// up to <paramref name="Index"/>, which covers all that was committed before the request.
/// </summary>
internal readonly record struct ReadCompletion(ReadRequest Request, RaftErrorCode Error, long Index)
{
    public bool Succeeded => Error == 0;
}
