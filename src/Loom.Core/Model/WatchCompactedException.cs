namespace Loom;

/// <summary>
/// A watch cannot go on, or not begin, because the history that it needs is gone
/// (<see cref="LoomErrorCode.Compacted"/>), or was another one (<see cref="LoomErrorCode.NewEpoch"/>).
/// </summary>
public sealed class WatchCompactedException : LoomException
{
    /// <summary>Creates it.</summary>
    public WatchCompactedException(string message, Revision compactRevision)
        : this(LoomErrorCode.Compacted, message, compactRevision) { }

    internal WatchCompactedException(LoomErrorCode code, string message, Revision compactRevision)
        : base(code, message) => CompactRevision = compactRevision;

    /// <summary>The oldest revision from which a watch can begin.</summary>
    public Revision CompactRevision { get; }
}
