namespace Loom.Administration;

/// <summary>
/// How far an erase has come on each replica, and which other copies may still hold the erased values.
/// </summary>
public sealed record EraseReport
{
    /// <summary>
    /// Values that were deleted or replaced up to this revision are erased. Later ones stay in the history.
    /// </summary>
    public required Revision Revision { get; init; }

    /// <summary>Each member, and each observer that is connected to a member which has responded.</summary>
    public required IReadOnlyList<ErasedReplica> Replicas { get; init; }

    /// <summary>
    /// The paths or URLs of copies that Loom knows of and does not change: backups from before the erase,
    /// data directories that were put aside, the files from which a member was restored or recovered, and the audit feed, which names keys. Delete them yourself when you can do
    /// without them.
    /// </summary>
    public required IReadOnlyList<string> OtherCopies { get; init; }

    /// <summary>Whether every one of the <see cref="Replicas"/> has finished.</summary>
    public bool IsComplete => Replicas.All(replica => replica.IsErased);

    /// <summary>Whether a replica that responds has not finished yet, so that it is worth waiting.</summary>
    internal bool IsUnderWay => Replicas.Any(replica => replica is { IsErased: false, Responds: true });
}

/// <summary>One member or observer in an <see cref="EraseReport"/>.</summary>
public sealed record ErasedReplica
{
    /// <summary>The name of the member or the observer.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// Whether this replica is an observer, which copies the data without being a member of the cluster.
    /// </summary>
    public bool IsObserver { get; init; }

    /// <summary>
    /// Whether the replica's files no longer hold the values. If they still do, the replica continues the erase by
    /// itself, also after a restart.
    /// </summary>
    public bool IsErased { get; init; }

    /// <summary>
    /// Why the replica could not be asked, or could not list its backups. It is null if there was no problem.
    /// </summary>
    public string? Problem { get; init; }

    internal bool Responds { get; init; } = true;
}
