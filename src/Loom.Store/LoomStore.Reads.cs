using System.Buffers;
using Loom.Store.Access;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom;

// Reads of the local replica, after a wait for what the consistency promises. Inside the function of a transaction,
// they go through that transaction and wait for nothing: its commit finds a stale read out (X2).
public sealed partial class LoomStore
{
    /// <inheritdoc/>
    public KeyValue? Get(ReadOnlyMemory<byte> key)
    {
        CallerAccess caller = AccessForGet(key);

        // To check a caller, the revision of what was read must be known: a range tells it.
        return caller.Trusts && TransactionReads.Current is null ? caller.Replica.Reads.Get(key)
            : Range(new RangeQuery(KeyRange.Single(key))).KeyValues is [{ } pair] ? pair
            : null;
    }

    /// <inheritdoc/>
    public bool TryGet(ReadOnlyMemory<byte> key, IBufferWriter<byte> value, out Revision modRevision)
    {
        ArgumentNullException.ThrowIfNull(value);
        CallerAccess caller = AccessForGet(key);
        modRevision = default;
        if (caller.Trusts && TransactionReads.Current is null)
        {
            modRevision = new Revision(caller.Replica.Reads.CopyValue(key.Span, value));
        }
        else if (Get(key) is { } judged)
        {
            value.Write(judged.Value.Span);
            modRevision = judged.ModRevision;
        }

        return modRevision != default;
    }

    /// <inheritdoc/>
    public async ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    )
    {
        if (TransactionReads.Current is { } transaction)
        {
            return await transaction.GetAsync(this, key).ConfigureAwait(false);
        }

        await Access
            .WaitAsync(consistency, new ReadScope(KeyRange.Single(key)), cancellationToken)
            .ConfigureAwait(false);
        return await ColdReads
            .RunAsync((Store: this, Key: key), static get => get.Store.Get(get.Key), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public RangeResult Range(RangeQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        Access.ThrowIfClosed();
        ThrowIf(OperationChecks.Check(query));
        if (TransactionReads.Current is { } transaction)
        {
            return transaction.RangeNow(this, query);
        }

        return Read(
            query,
            static (access, auth, query) => access.RequireRead(auth, query.Range),
            static (reads, query) =>
                reads.Range(query, out RangeResult? result) is var refusal && refusal == 0
                    ? result!
                    : throw Refusals.ToException(refusal),
            static result => result.Revision
        );
    }

    /// <inheritdoc/>
    public async ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(query);
        ThrowIf(OperationChecks.Check(query));
        if (TransactionReads.Current is { } transaction)
        {
            return await transaction.RangeAsync(this, query).ConfigureAwait(false);
        }

        await Access
            .WaitAsync(consistency, ReadScope.Of(query, Replica.Machine.Revision), cancellationToken)
            .ConfigureAwait(false);
        return await ColdReads
            .RunAsync((Store: this, Query: query), static range => range.Store.Range(range.Query), cancellationToken)
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default)
    {
        await Access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        Access.RequireUser();
        Revision now = new(Replica.Machine.Revision);
        return TransactionReads.Current?.Pin(this, now) ?? now;
    }

    /// <inheritdoc cref="StoreReplica.ConfirmAsync"/>
    internal ValueTask ConfirmAsync(CancellationToken cancellationToken) => Replica.ConfirmAsync(cancellationToken);

    /// <summary>
    /// A read for a caller (A2). It is checked before, and by the newest users and roles after. It begins again where
    /// those were not in force yet at the revision that was read.
    /// </summary>
    private TResult Read<TQuery, TResult>(
        TQuery query,
        Action<CallerAccess, AuthState, TQuery> require,
        Func<LocalReads, TQuery, TResult> read,
        Func<TResult, Revision> revision
    )
    {
        CallerAccess caller = Access;
        for (int tries = 1; ; tries++)
        {
            PublishedAuth judged = caller.Auth;
            require(caller, judged.State, query);
            TResult result = read(caller.Replica.Reads, query);

            // Users may have changed while it was read: the newest ones check what it is now.
            PublishedAuth newest = caller.Auth;
            if (!ReferenceEquals(newest, judged))
            {
                require(caller, newest.State, query);
            }

            if (caller.MayShow(newest, revision(result), tries))
            {
                return result;
            }
        }
    }

    /// <summary>Throws if the store is closed, or the key is not valid.</summary>
    private CallerAccess AccessForGet(ReadOnlyMemory<byte> key)
    {
        CallerAccess caller = Access;
        caller.ThrowIfClosed();
        if (key.IsEmpty || key.Length > OperationLimits.MaxKeyBytes)
        {
            ThrowIf(OperationChecks.Check(new RangeQuery(KeyRange.Single(key))));
        }

        return caller;
    }

    private static void ThrowIf(RequestError? error)
    {
        if (error is { } found)
        {
            throw Refusals.ToException(found);
        }
    }
}
