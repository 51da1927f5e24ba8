using Loom.Store.Watch;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>
/// The admission of one call by the <see cref="CallGate"/>. All that the call holds is charged through it to the
/// caller's account, and is released when the response has been sent.
/// </summary>
internal sealed class CallTicket(CallPool pool, Account account, HttpContext context)
{
    private static readonly AsyncLocal<Account?> Served = new();

    private readonly Lock gate = new();
    private HttpContext? call = context;
    private long requestBytes;

    /// <summary>The account whose gRPC call the current code serves, for a logger, which is given no request.</summary>
    public static Account? CurrentAccount
    {
        get => Served.Value;
        set => Served.Value = value;
    }

    public Account Account => account;

    /// <summary>Why the caller counts as a stranger, or null if it is a user or users are not enabled.</summary>
    public LoomErrorCode? LoginFault { get; init; }

    /// <summary>The caller's view of the store, until a service takes it. That saves reading the token twice.</summary>
    public ILoomReplica? Caller { get; set; }

    /// <summary>The limit on events that this call's watches share with the others of its account.</summary>
    public WatchShare? Watches => pool.WatchesOf(account);

    /// <summary>The memory that is charged to this call. The pool's lock guards it.</summary>
    public long Bytes { get; set; }

    /// <summary>True once the pool has released this call. The pool's lock guards it.</summary>
    public bool HasEnded { get; set; }

    /// <summary>This call's node among those that may be evicted. The pool's lock guards it.</summary>
    public LinkedListNode<CallTicket>? Place { get; set; }

    public static CallTicket? Of(HttpContext context) => context.Features.Get<CallTicket>();

    /// <inheritdoc cref="CallPool.TryTake"/>
    public bool TryTake(long bytes) => pool.TryTake(this, bytes);

    /// <inheritdoc cref="CallPool.Give"/>
    public void Give(long bytes) => pool.Give(this, bytes);

    /// <inheritdoc cref="CallPool.Keep"/>
    public void Keep() => pool.Keep(this);

    /// <summary>
    /// Charges the call for its largest request so far, and returns false if there is no room. The charge stays,
    /// because a call keeps its parsed request while it waits, for example for a lock.
    /// </summary>
    public bool TryCoverRequest(long bytes)
    {
        if (bytes > requestBytes && !TryTake(bytes - requestBytes))
        {
            return false;
        }

        requestBytes = Math.Max(requestBytes, bytes);
        return true;
    }

    /// <summary>Charges what the call keeps for its requests or responses, as <see cref="TryCoverRequest"/> does.</summary>
    /// <exception cref="LoomException">Overloaded: the account has no room for it.</exception>
    public void Cover(long bytes)
    {
        if (!TryCoverRequest(bytes))
        {
            throw CallGate.ShareUsedUp(account);
        }
    }

    /// <summary>Resets the call's stream, unless the call has ended.</summary>
    public void Abort()
    {
        // The server reuses the context for another call, but not before End has returned.
        lock (gate)
        {
            call?.Abort();
        }
    }

    /// <summary>Releases all that the call holds. Call it only for a ticket that has taken something.</summary>
    public void End()
    {
        lock (gate)
        {
            call = null;
        }

        pool.End(this);
    }
}
