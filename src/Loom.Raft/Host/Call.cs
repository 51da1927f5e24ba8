using System.Threading.Tasks.Sources;

namespace Loom.Raft.Host;

/// <summary>
/// A caller that waits for the loop. Pooled: a put costs no task. Continuations go to the thread pool, never to the
/// loop's thread (N1).
/// Completed exactly once: the thread that takes it out of its registry completes it.
/// </summary>
internal sealed class Call<T> : IValueTaskSource<T>
{
    private readonly CallRegistry<T> registry;
    private ManualResetValueTaskSourceCore<T> source;
    private CancellationTokenRegistration cancellation;
    private int unread;

    public Call(CallRegistry<T> registry)
    {
        this.registry = registry;
        source.RunContinuationsAsynchronously = true;
        unread = source.Version;
        Place = new(this);
    }

    /// <summary>It is in the list of its registry while the caller waits.</summary>
    internal LinkedListNode<Call<T>> Place { get; }

    public ValueTask<T> Task => new(this, source.Version);

    /// <summary>Set before the call is handed to the loop, which takes it back at completion.</summary>
    public void CancelWith(CancellationTokenRegistration registration) => cancellation = registration;

    public void Succeed(T result)
    {
        if (!registry.Take(this))
        {
            return;
        }
        _ = cancellation.Unregister();
        source.SetResult(result);
    }

    public void Fail(Exception error)
    {
        if (!registry.Take(this))
        {
            return;
        }
        _ = cancellation.Unregister();
        source.SetException(error);
    }

    T IValueTaskSource<T>.GetResult(short token)
    {
        // Throws for a token of a call that is over: this object may be another caller's by now, and in the pool twice
        // it would be two callers' at once.
        if (source.GetStatus(token) == ValueTaskSourceStatus.Pending)
        {
            throw new InvalidOperationException("The call has not ended yet: await it.");
        }
        // Two threads may both have come this far with the same token.
        if (Interlocked.CompareExchange(ref unread, int.MinValue, token) != token)
        {
            throw new InvalidOperationException("A call's result can be read once.");
        }
        try
        {
            return source.GetResult(token);
        }
        finally
        {
            cancellation = default;
            source.Reset();
            Volatile.Write(ref unread, source.Version);
            registry.Return(this);
        }
    }

    ValueTaskSourceStatus IValueTaskSource<T>.GetStatus(short token) => source.GetStatus(token);

    void IValueTaskSource<T>.OnCompleted(
        Action<object?> continuation,
        object? state,
        short token,
        ValueTaskSourceOnCompletedFlags flags
    ) => source.OnCompleted(continuation, state, token, flags);
}

/// <summary>
/// All callers of one kind that wait, so that none is forgotten when the loop cannot respond any more, and the pool of
/// those that do not.
/// </summary>
/// <param name="limit">How many may wait at a time where the caller asks with <see cref="TryRent"/>.</param>
internal sealed class CallRegistry<T>(int limit = int.MaxValue)
{
    private const int MaxPooled = 1024;

    private readonly object gate = new();
    private readonly Stack<Call<T>> pool = new();
    private readonly LinkedList<Call<T>> calls = new();
    private Exception? closedBecause;

    public int Count
    {
        get
        {
            lock (gate)
            {
                return calls.Count;
            }
        }
    }

    /// <exception cref="Exception">The reason given to <see cref="FailAll"/>: the loop would not respond.</exception>
    public Call<T> Rent() => Rent(int.MaxValue)!;

    /// <summary>Null: as many wait as may.</summary>
    /// <exception cref="Exception">The reason given to <see cref="FailAll"/>: the loop would not respond.</exception>
    public Call<T>? TryRent() => Rent(limit);

    private Call<T>? Rent(int most)
    {
        lock (gate)
        {
            if (closedBecause is not null)
            {
                throw closedBecause;
            }
            if (calls.Count >= most)
            {
                return null;
            }
            if (!pool.TryPop(out Call<T>? call))
            {
                call = new Call<T>(this);
            }
            calls.AddFirst(call.Place);
            return call;
        }
    }

    internal bool Take(Call<T> call)
    {
        lock (gate)
        {
            if (call.Place.List is null)
            {
                return false;
            }
            calls.Remove(call.Place);
            return true;
        }
    }

    internal void Return(Call<T> call)
    {
        lock (gate)
        {
            if (pool.Count < MaxPooled)
            {
                pool.Push(call);
            }
        }
    }

    /// <summary>The loop serves no more calls: every waiting caller and every later caller gets an error.</summary>
    public void FailAll(Exception waiting, Exception coming)
    {
        while (true)
        {
            Call<T>? call;
            lock (gate)
            {
                closedBecause = coming;
                call = calls.First?.Value;
            }
            if (call is null)
            {
                return;
            }
            call.Fail(waiting);
        }
    }
}
