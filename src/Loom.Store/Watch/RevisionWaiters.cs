namespace Loom.Store.Watch;

/// <summary>One caller that waits for a revision.</summary>
internal sealed class RevisionWait : IComparable<RevisionWait>
{
    private readonly long number;

    internal RevisionWait(long revision, long number)
    {
        Revision = revision;
        this.number = number;
    }

    public long Revision { get; }

    /// <summary>
    /// Completes when the revision is published, and is cancelled when the store closes. Continuations run on the
    /// thread pool.
    /// </summary>
    public Task Task => Source.Task;

    internal TaskCompletionSource Source { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Orders waits by revision and then by age, so that no two are equal in a sorted set.</summary>
    public int CompareTo(RevisionWait? other) =>
        other is null ? 1
        : Revision != other.Revision ? Revision.CompareTo(other.Revision)
        : number.CompareTo(other.number);
}

/// <summary>
/// The callers that wait until this replica has applied a revision, for example to read their own write by the revision
/// that it returned.
/// </summary>
/// <remarks>
/// <para>Beyond <see cref="Limit"/> waiters, a new one is refused. So a caller that stops waiting must call
/// <see cref="Abandon"/>. Otherwise it would count until that revision comes, which may be never.</para>
/// <para>The applier releases the callers after it has published, which costs it one volatile read while none waits.
/// Continuations run on the thread pool, and never on the applier's thread (rule N1).</para>
/// </remarks>
internal sealed class RevisionWaiters
{
    public const int Limit = 65_536;

    private readonly Lock gate = new();
    private readonly SortedSet<RevisionWait> waiting = [];
    private long made;
    private int count;

    /// <summary>The number of callers that are waiting.</summary>
    public int Count => Volatile.Read(ref count);

    /// <summary>
    /// Registers a wait for <paramref name="revision"/>, or returns null if too many are waiting. The caller must check
    /// the published revision again afterwards, because it may have arrived just before.
    /// </summary>
    public RevisionWait? Wait(long revision)
    {
        RevisionWait wait;
        lock (gate)
        {
            if (waiting.Count >= Limit)
            {
                return null;
            }

            wait = new RevisionWait(revision, made++);
            waiting.Add(wait);
            Volatile.Write(ref count, waiting.Count);
        }

        Interlocked.MemoryBarrier();
        return wait;
    }

    /// <summary>
    /// Removes the wait of a caller that has stopped waiting. It does nothing if the wait was already released.
    /// </summary>
    public void Abandon(RevisionWait wait)
    {
        lock (gate)
        {
            waiting.Remove(wait);
            Volatile.Write(ref count, waiting.Count);
        }
    }

    /// <summary>
    /// Completes the waits up to <paramref name="revision"/>. Call it after that revision is published.
    /// </summary>
    public void Release(long revision)
    {
        // The full fence pairs with the one at the end of Wait: either the waiter sees the revision, or we see the
        // waiter.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref count) == 0)
        {
            return;
        }

        lock (gate)
        {
            while (waiting.Min is { } first && first.Revision <= revision)
            {
                waiting.Remove(first);
                first.Source.SetResult();
            }

            Volatile.Write(ref count, waiting.Count);
        }
    }

    /// <summary>Cancels all waits, because the store is closing.</summary>
    public void Close()
    {
        lock (gate)
        {
            foreach (RevisionWait wait in waiting)
            {
                wait.Source.SetCanceled();
            }

            waiting.Clear();
            Volatile.Write(ref count, 0);
        }
    }
}
