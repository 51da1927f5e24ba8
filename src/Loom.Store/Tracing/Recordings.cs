namespace Loom.Store.Tracing;

/// <summary>
/// Finds the <c>WriteRecorder</c> recording that is active in the caller's async context. While no recording is
/// open, that costs only one read of a field.
/// </summary>
internal sealed class Recordings
{
    private readonly AsyncLocal<Recording?> current = new();
    private int open;

    /// <summary>
    /// The innermost <c>WriteRecorder</c> recording that the calling code has open, or null if there is none or it is
    /// full.
    /// </summary>
    public Recording? Current => Volatile.Read(ref open) > 0 && Innermost() is { IsFull: false } found ? found : null;

    public Recording Begin(int limit)
    {
        _ = Interlocked.Increment(ref open);
        return current.Value = new Recording(Innermost(), limit);
    }

    public void End(Recording recording)
    {
        if (recording.TryEnd())
        {
            _ = Interlocked.Decrement(ref open);
            current.Value = Innermost();
        }
    }

    /// <summary>
    /// Returns the innermost <c>WriteRecorder</c> recording of the calling code that has not ended. A task that
    /// outlives a recording still has the ended one in its async context.
    /// </summary>
    private Recording? Innermost()
    {
        Recording? found = current.Value;
        while (found is { HasEnded: true })
        {
            found = found.Outer;
        }

        return found;
    }

    internal sealed class Recording(Recording? outer, int limit)
    {
        private readonly List<ObservedWrite> writes = [];
        private volatile bool isFull;
        private int ended;

        public Recording? Outer => outer;

        public bool IsFull => isFull;

        public bool HasEnded => Volatile.Read(ref ended) != 0;

        public ObservedWrite[] Writes
        {
            get
            {
                lock (writes)
                {
                    return [.. writes];
                }
            }
        }

        public bool TryEnd() => Interlocked.Exchange(ref ended, 1) == 0;

        public void Add(ObservedWrite write)
        {
            lock (writes)
            {
                if (!isFull)
                {
                    writes.Add(write);
                    isFull = writes.Count == limit;
                }
            }
        }
    }
}
