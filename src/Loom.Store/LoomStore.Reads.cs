using System.Buffers;
using System.Text;
using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.Raft.Model;
using Loom.Store.Access;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom;

// Each read waits until the local replica has the requested consistency, and then reads that replica. Inside the
// function of a transaction, reads go through the transaction and do not wait, because its commit detects a stale read
// (rule X2).
public sealed partial class LoomStore
{
    /// <inheritdoc/>
    public KeyValue? Get(ReadOnlyMemory<byte> key)
    {
        CallerAccess caller = AccessForGet(key);

        if (caller.Trusts && TransactionReads.Current is null)
        {
            return caller.Replica.Reads.Get(key);
        }

        // Checking a caller's rights needs the revision of the read, which only a range returns.
        return Range(new RangeQuery(KeyRange.Single(key))).KeyValues is [{ } pair] ? pair : null;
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
        else if (Get(key) is { } pair)
        {
            value.Write(pair.Value.Span);
            modRevision = pair.ModRevision;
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
    public RangeResult Range(RangeQuery query) => Range(query, CancellationToken.None);

    private RangeResult Range(RangeQuery query, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        Access.ThrowIfClosed();
        ThrowIf(OperationChecks.Check(query));
        if (TransactionReads.Current is { } transaction)
        {
            return transaction.RangeNow(this, query);
        }

        // Without the condition that protects it, a transaction cannot use a step.
        if (query.Scan is { Except: not null } step && Replica.Level < FeatureLevel.Third)
        {
            query = query with { Scan = step with { Except = null } };
        }

        RangeResult read = Read(
            query,
            static (access, auth, query) => access.RequireRead(auth, query.Source.KeysBehind(query.Range)),
            static (reads, query, token) =>
            {
                LoomErrorCode refusal = reads.Range(query, out RangeResult? result, token);
                return refusal == 0 ? result! : throw Refusals.ToException(refusal);
            },
            static result => result.Revision,
            cancellationToken
        );

        // The range names the map, so a caller can report only on a map that it may read.
        if (query.Scan?.Report is { } slow && MapKeys.PartOf(query.Range.Start.Span, out int length) == MapPart.Record)
        {
            Replica.SlowQueries.Note(Encoding.UTF8.GetString(query.Range.Start.Span[..length]), slow);
        }

        return read;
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

        await Access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        await Access
            .WaitAsync(consistency, ReadScope.Of(query, Replica.Machine.Revision), cancellationToken)
            .ConfigureAwait(false);
        return await ColdReads
            .RunAsync(
                (Store: this, Query: query, Token: cancellationToken),
                static range => range.Store.Range(range.Query, range.Token),
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        TransactionReads.WatchCurrentAsync(RevisionAsync(ReadConsistency.Linearizable, cancellationToken));

    /// <summary>Waits until this replica has a consistency, and returns its revision.</summary>
    internal async ValueTask<Revision> RevisionAsync(ReadConsistency consistency, CancellationToken cancellationToken)
    {
        await Access.WaitAsync(consistency, cancellationToken).ConfigureAwait(false);
        Access.RequireUser();
        Revision now = new(Replica.Machine.Revision);
        return TransactionReads.Current?.Pin(this, now) ?? now;
    }

    /// <summary>Reads one key at a revision of this replica, outside of any transaction's function.</summary>
    internal KeyValue? GetAt(ReadOnlyMemory<byte> key, Revision revision) =>
        ReadsOf(KeyRange.Single(key))
            .At(revision.Number, (key, revision), static (get, view) => view.Find(get.key, get.revision.Number));

    /// <inheritdoc cref="RecordCursor(LocalReads, RangeQuery, bool)"/>
    internal RecordCursor OpenCursor(RangeQuery query, bool isInDiskOrder) =>
        new(ReadsOf(query.Source.KeysBehind(query.Range)), query, isInDiskOrder);

    /// <summary>Checks the caller's rights for a read of a revision that was published before. Newer rights cannot matter (rule A2).</summary>
    private LocalReads ReadsOf(KeyRange keys)
    {
        CallerAccess caller = Access;
        caller.ThrowIfClosed();
        caller.RequireRead(caller.Auth.State, keys);
        return caller.Replica.Reads;
    }

    /// <inheritdoc cref="StoreReplica.ConfirmAsync"/>
    internal ValueTask ConfirmAsync(CancellationToken cancellationToken) => Replica.ConfirmAsync(cancellationToken);

    /// <summary>
    /// Runs a read, and checks the caller's rights before it and again after it, by the newest users and roles. If
    /// those were not yet in force at the revision that was read, the read is repeated (rule A2).
    /// </summary>
    private TResult Read<TQuery, TResult>(
        TQuery query,
        Action<CallerAccess, AuthState, TQuery> require,
        Func<LocalReads, TQuery, CancellationToken, TResult> read,
        Func<TResult, Revision> revision,
        CancellationToken cancellationToken
    )
    {
        CallerAccess caller = Access;
        for (int tries = 1; ; tries++)
        {
            PublishedAuth before = caller.Auth;
            require(caller, before.State, query);
            TResult result = read(caller.Replica.Reads, query, cancellationToken);

            // Users or roles may have changed during the read, so check again by the newest ones.
            PublishedAuth newest = caller.Auth;
            if (!ReferenceEquals(newest, before))
            {
                require(caller, newest.State, query);
            }

            if (caller.MayShow(newest, revision(result), tries))
            {
                return result;
            }
        }
    }

    /// <summary>Returns the caller's access for a get. Throws if the store is closed or the key is not valid.</summary>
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
