namespace Loom;

/// <summary>
/// A watch cannot start or go on, because the history that it needs is compacted
/// (<see cref="LoomErrorCode.Compacted"/>).
/// </summary>
public sealed class WatchCompactedException : LoomException
{
    /// <summary>Creates the exception with its message and the oldest revision that can still be watched.</summary>
    public WatchCompactedException(string message, Revision compactRevision)
        : base(LoomErrorCode.Compacted, message) => CompactRevision = compactRevision;

    /// <summary>The oldest revision from which a watch can begin.</summary>
    public Revision CompactRevision { get; }
}
