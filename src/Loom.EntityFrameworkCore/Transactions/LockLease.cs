using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Loom.Core.Locks;
using Loom.Core.Transactions;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>
/// The lease under which the transactions of this process hold their locks, so that a server which dies releases them.
/// They share it, because a grant and a revoke would each cost a transaction one more commit. Safe from any thread.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The timer disposes of itself.")]
internal sealed class LockLease
{
    /// <summary>For how long the rows of a dead server stay locked.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private static readonly ConditionalWeakTable<LoomStore, StrongBox<LockLease?>> Current = [];

    private readonly Lock gate = new();
    private readonly Lazy<Task<RenewedLease>> grant;
    private readonly Timer idle;
    private int users;
    private bool hasEnded;
    private bool isRetired;

    private LockLease(LoomStore store)
    {
        grant = new(() => GrantAsync(store));
        idle = new(state => _ = EndIfIdleAsync());
    }

    /// <summary>Returns the lease of a store, and counts the caller as its user until that calls <see cref="Return"/>.</summary>
    public static LockLease Rent(LoomStore store)
    {
        StrongBox<LockLease?> current = Current.GetOrCreateValue(store);
        lock (current)
        {
            while (current.Value?.TryRent() != true)
            {
                current.Value = new(store);
            }

            return current.Value;
        }
    }

    public async Task<LeaseId> IdAsync(CancellationToken ct) =>
        new((await grant.Value.WaitAsync(ct).ConfigureAwait(false)).Id);

    /// <summary>Gives the lease no more users, so that it ends with the last one. That removes any lock which may have stayed.</summary>
    public void Retire()
    {
        lock (gate)
        {
            isRetired = true;
        }
    }

    public void Return()
    {
        lock (gate)
        {
            if (--users == 0)
            {
                idle.Change(isRetired ? TimeSpan.Zero : TimeToLive, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private static async Task<RenewedLease> GrantAsync(LoomStore store)
    {
        TransactionReads.Enter(null);
        using CancellationTokenSource bound = new(TimeToLive);
        try
        {
            return await RenewedLease.GrantAsync(store, TimeToLive, store.Time, bound.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException late)
        {
            throw new LoomException(
                LoomErrorCode.NoQuorum,
                "The cluster has granted no lease for the locks of a transaction. Nothing was applied. Try again when it has a quorum.",
                inner: late
            );
        }
    }

    private bool TryRent()
    {
        lock (gate)
        {
            Task<RenewedLease>? granted = grant.IsValueCreated ? grant.Value : null;
#pragma warning disable RS0030 // It has completed.
            isRetired |=
                granted is { IsFaulted: true }
                || (granted is { IsCompletedSuccessfully: true } && !granted.Result.Lives);
#pragma warning restore RS0030
            users += isRetired ? 0 : 1;
            return !isRetired;
        }
    }

    /// <summary>Revokes the lease if no transaction uses it, so that an idle server does not renew it for ever.</summary>
    private async Task EndIfIdleAsync()
    {
        lock (gate)
        {
            if (users > 0 || hasEnded)
            {
                return;
            }

            isRetired = true;
            hasEnded = true;
            idle.Dispose();
        }

        try
        {
            if (grant.IsValueCreated)
            {
                await (await grant.Value.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is LoomException or ObjectDisposedException)
        {
            // The lease was never granted, or expires by itself.
        }
    }
}
