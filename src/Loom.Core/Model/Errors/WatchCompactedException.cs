namespace Loom;

/// <summary>
/// A watch cannot start or go on, because the history that it needs is compacted
/// (<see cref="LoomErrorCode.Compacted"/>), or the cluster now has another history
/// (<see cref="LoomErrorCode.NewEpoch"/>).
/// </summary>
public sealed class WatchCompactedException : LoomException
{
    /// <summary>Creates the exception with its message and the oldest revision that can still be watched.</summary>
    public WatchCompactedException(string message, Revision compactRevision)
        : this(LoomErrorCode.Compacted, message, compactRevision) { }

    internal WatchCompactedException(LoomErrorCode code, string message, Revision compactRevision)
        : base(code, message) => CompactRevision = compactRevision;

    /// <summary>The oldest revision from which a watch can begin.</summary>
    public Revision CompactRevision { get; }
}
