using System.Threading.Tasks.Sources;

namespace Loom.Raft.Host;

/// <summary>
/// The awaitable result of one call that waits for the loop. The objects are pooled, so that a put allocates no task.
/// </summary>
/// <remarks>
/// The caller's continuation runs on the thread pool, and never on the loop's thread (rule N1). A call is completed
/// exactly once, by the thread that removes it from its registry.
/// </remarks>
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

    /// <summary>
    /// This call's node in the list of waiting calls of its <c>CallRegistry</c>. It is in that list while the caller
    /// waits.
    /// </summary>
    internal LinkedListNode<Call<T>> Place { get; }

    public ValueTask<T> Task => new(this, source.Version);

    /// <summary>
    /// Stores the registration of the caller's cancellation token, so that completion can remove it. Call it before the
    /// call is handed to the loop.
    /// </summary>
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
        // GetStatus throws for the token of a finished call. This object may belong to another caller by now, and
        // returning it to the pool twice would give it to two callers at once.
        if (source.GetStatus(token) == ValueTaskSourceStatus.Pending)
        {
            throw new InvalidOperationException("The call has not ended yet: await it.");
        }
        // Two threads may have come this far with the same token. Only one may read the result.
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
/// Tracks all waiting calls of one kind, so that each gets an error if the loop can no longer respond. It also pools
/// the finished calls.
/// </summary>
/// <param name="limit">The max number of waiting calls for <see cref="TryRent"/>.</param>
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

    /// <summary>
    /// Returns a pooled object for the result of a new call, and registers it as waiting, however many calls wait
    /// already.
    /// </summary>
    /// <exception cref="Exception">The loop no longer responds. It is the error that was given to
    /// <see cref="FailAll"/>.</exception>
    public Call<T> Rent() => Rent(int.MaxValue)!;

    /// <summary>
    /// Returns a pooled object for the result of a new call, and registers it as waiting. Returns null if the max
    /// number of calls is already waiting.
    /// </summary>
    /// <exception cref="Exception">The loop no longer responds. It is the error that was given to
    /// <see cref="FailAll"/>.</exception>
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

    /// <summary>
    /// Fails each waiting call with <paramref name="waiting"/>, and each later one with <paramref name="coming"/>,
    /// because the loop serves no more calls.
    /// </summary>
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
