using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Replica;

namespace Loom.Store.Access;

/// <summary>Holds the replica of a store, and lets calls wait while a host opens it. Safe from any thread.</summary>
/// <remarks>
/// <para>Before the host has started to open the replica, a call fails at once, because it may be what keeps the host
/// from starting. After that, a call of <see cref="HostWork"/> waits until the opening ends. Any other call waits for
/// the request timeout at most, and does not wait if that would block its thread. Requests that are blocked, also
/// behind the lock of a singleton that is being created, would starve the thread pool, and with it the liveness probe.</para>
/// <para>The two kinds of callers have separate limits, so that many requests cannot make a hosted service fail.</para>
/// </remarks>
internal sealed class AwaitedReplica
{
    public const int MaxWaitingCalls = 10_000;

    private const int MaxBlockedServices = 64;

    private readonly Lock gate = new();
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Callers requests = new(new(MaxWaitingCalls), new(0));
    private readonly Callers services = new(new(MaxWaitingCalls), new(MaxBlockedServices));
    private readonly AsyncLocal<StoreReplica?> underCheck = new();
    private readonly StoreHistory history = new();
    private volatile StoreReplica? replica;
    private volatile Opening? opening;
    private PasswordHashes? passwords;
    private Exception? failure;

    public AwaitedReplica() { }

    public AwaitedReplica(StoreReplica open) => TryComplete(open);

    /// <summary>True once there is a replica. It stays true after the replica is closed.</summary>
    public bool IsOpen => Visible is not null;

    /// <summary>The replica. Reading it blocks the thread while the replica opens.</summary>
    public StoreReplica Replica => Visible ?? Wait();

    /// <summary>The password hasher, whose queue all callers share.</summary>
    public PasswordHashes Passwords
    {
        get
        {
            _ = Replica;
            return passwords!;
        }
    }

    /// <summary>
    /// Identifies the replica, with the same object before and after the opening. The replica of a test store is open
    /// from the start, and may belong to several stores.
    /// </summary>
    public object Identity => (object?)opening ?? Replica;

    /// <summary>The history of the replica, or the one with which it will open.</summary>
    public StoreHistory History => Visible?.Machine.History ?? history;

    /// <summary>The revision of the replica before the first waiting call went on.</summary>
    public long FirstRevision { get; private set; }

    /// <summary>Has the host open the replica before its own start, or is null without a host.</summary>
    public Func<Task>? OpenEarly { get; set; }

    /// <summary>Says why the replica is not open.</summary>
    public string Reason => opening?.Progress.Text ?? "The store is not open yet.";

    /// <summary>Lets calls wait from now on. The replica must then be opened with <see cref="History"/>.</summary>
    public void Begin(OpenProgress progress, TimeSpan requestTimeout) =>
        opening = new Opening(progress, (int)Math.Min(requestTimeout.TotalMilliseconds, int.MaxValue));

    /// <summary>
    /// Opens the store for the rest of the calling async method alone, which checks the application's maps. Other calls
    /// go on waiting, because a release that the check refuses must not have written anything.
    /// </summary>
    public void OpenForCheck(StoreReplica open) => underCheck.Value = open;

    /// <summary>Lets the waiting calls go on. Returns false if the opening was given up, so the caller must close the replica.</summary>
    public bool TryComplete(StoreReplica open)
    {
        lock (gate)
        {
            if (failure is not null)
            {
                return false;
            }

            passwords = new PasswordHashes(open.Options.PasswordCost);
            FirstRevision = open.Machine.Revision;
            replica = open;
            return ended.TrySetResult();
        }
    }

    /// <summary>Fails the waiting calls and all later ones, unless the opening has ended already.</summary>
    /// <param name="cause">Why the opening has failed, or an <see cref="OperationCanceledException"/> if the host stops.</param>
    public void Fail(Exception cause)
    {
        lock (gate)
        {
            if (!ended.Task.IsCompleted)
            {
                failure = cause;
                ended.SetResult();
            }
        }
    }

    /// <summary>Throws if the host has not started to open the replica.</summary>
    public void ThrowIfNotBegun()
    {
        if (opening is null && !ended.Task.IsCompleted)
        {
            throw NodeErrors.NotOpen();
        }
    }

    /// <summary>Completes when the replica is open.</summary>
    /// <exception cref="LoomException">NotInitialized, if the caller may wait no longer. Or why it cannot open.</exception>
    public ValueTask WaitAsync(CancellationToken cancellationToken) =>
        IsOpen ? ValueTask.CompletedTask : new(WaitForEndAsync(cancellationToken));

    private StoreReplica? Visible => replica ?? underCheck.Value;

    private int TimeoutMilliseconds => HostWork.IsCurrent ? Timeout.Infinite : opening?.TimeoutMilliseconds ?? 0;

    private Callers CurrentCallers => HostWork.IsCurrent ? services : requests;

    private async Task WaitForEndAsync(CancellationToken cancellationToken)
    {
        ThrowIfNotBegun();
        Limit limit = CurrentCallers.Calls;
        if (limit.TryEnter())
        {
            await ended
                .Task.WaitAsync(TimeSpan.FromMilliseconds(TimeoutMilliseconds), cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            limit.Leave();
        }

        _ = Outcome(cancellationToken);
    }

    [SuppressMessage("ApiDesign", "RS0030", Justification = "The caller is synchronous, and few threads may block.")]
    private StoreReplica Wait()
    {
        ThrowIfNotBegun();
        Limit limit = CurrentCallers.Threads;
        if (limit.TryEnter())
        {
            _ = ended.Task.Wait(TimeoutMilliseconds);
            limit.Leave();
        }

        return Outcome(CancellationToken.None);
    }

    private StoreReplica Outcome(CancellationToken cancellationToken)
    {
        if (replica is { } open)
        {
            return open;
        }

        // A failure comes before the token, because it stops the host, which cancels the tokens of its services.
        Exception? cause = Volatile.Read(ref failure);
        if (cause is not (null or OperationCanceledException))
        {
            ExceptionDispatchInfo.Throw(cause);
        }

        cancellationToken.ThrowIfCancellationRequested();
        if (cause is null)
        {
            throw NodeErrors.StillOpening(Reason);
        }

        // The host takes a cancellation as the normal end of a service, and would log any other exception as a failure.
        LoomException stopped = NodeErrors.StoppedWhileOpening();
        throw HostWork.IsCurrent ? new OperationCanceledException(stopped.Message, stopped) : stopped;
    }

    private sealed class Opening(OpenProgress progress, int timeoutMilliseconds)
    {
        public OpenProgress Progress => progress;

        public int TimeoutMilliseconds => timeoutMilliseconds;
    }

    private sealed record Callers(Limit Calls, Limit Threads);

    private sealed class Limit(int max)
    {
        private int count;

        public bool TryEnter()
        {
            if (Interlocked.Increment(ref count) <= max)
            {
                return true;
            }

            Leave();
            return false;
        }

        public void Leave() => Interlocked.Decrement(ref count);
    }
}
