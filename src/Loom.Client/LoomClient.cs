using System.ComponentModel;
using Loom.Client.Calls;
using Loom.Client.Options;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.Store;
using Loom.Store.Model;
using Loom.Store.Rules;
using Loom.Store.Transactions;
using Loom.Store.Watch;

namespace Loom.Client;

/// <summary>
/// The store for a program without a replica. It calls one server over gRPC, and takes another when that one fails.
/// Records, jobs and locks work as on a replica, with the rights of the client's user. Make one for each process.
/// Safe from any thread.
/// </summary>
/// <remarks>
/// A write is applied once, also when the client repeats it at another server. Writes of one key keep the order of
/// their calls. Each read sees all that the client has written or read before, also a local one.
/// A call fails with NoQuorum if no server is reached within <see cref="LoomClientOptions.RequestTimeout"/>.
/// Changes of members and settings, hashes, alarms, backups and diagnostics throw <see cref="NotSupportedException"/>.
/// </remarks>
public sealed class LoomClient : ILoomStore, IStoreView
{
    private readonly CallerCalls calls;

    /// <summary>Makes a client. It connects at its first call.</summary>
    /// <param name="options">Copied. Default null: a node on this machine.</param>
    /// <exception cref="LoomException">CannotOpen: the options are wrong. The message names all faults.</exception>
    public LoomClient(LoomClientOptions? options = null)
    {
        options ??= new LoomClientOptions();
        if (ClientSettings.ErrorsOf(options) is [_, ..] errors)
        {
            throw new LoomException(
                LoomErrorCode.CannotOpen,
                $"The options of the client are wrong. {string.Join(" ", errors)}"
            );
        }

        Credentials credentials = new(options.Token, options.User, options.Password);
        calls = new CallerCalls(new ClientCore(new ClientSettings(options)), credentials, isView: false);
    }

    private LoomClient(CallerCalls calls) => this.calls = calls;

    /// <inheritdoc/>
    public ILoomLeases Leases => field ??= new ClientLeases(calls);

    /// <summary>Only <see cref="ILoomCluster.Members"/> works. It blocks the thread for a round trip.</summary>
    public ILoomCluster Cluster => field ??= new ClientCluster(calls);

    /// <summary>Users, roles and tokens. A change is not repeated after a lost response: its outcome is unknown then.</summary>
    public ILoomAuth Auth => field ??= new ClientAuth(calls);

    /// <summary>Compaction, and the status of the client's server. The status needs a known user.</summary>
    public ILoomMaintenance Maintenance => field ??= new ClientMaintenance(calls);

    /// <summary>Its calls throw <see cref="NotSupportedException"/>. The command <c>loom</c> has them.</summary>
    public ILoomDiagnostics Diagnostics => new ClientDiagnostics();

    /// <inheritdoc/>
    public TimeProvider Time => TimeProvider.System;

    /// <summary>For tests, and for calls of other services.</summary>
    internal CallerCalls Calls => calls;

    object IStorePart.Shared => calls.Core;

    bool IStoreView.IsView => calls.IsView;

    /// <inheritdoc/>
    public async ValueTask<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        long lease = 0,
        CancellationToken cancellationToken = default
    ) =>
        (
            await PutAsync(new PutOperation(key, value) { Lease = lease }, cancellationToken).ConfigureAwait(false)
        ).Revision;

    /// <inheritdoc/>
    public async ValueTask<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(put);
        TransactionReads.ThrowIfInside(this);
        ThrowIf(RequestChecks.Check(put));
        WriteResponse response = await calls
            .WriteAsync(new StoreWrite { Put = ClientTranslation.Request(put) }, cancellationToken)
            .ConfigureAwait(false);
        return ClientTranslation.Result(response.Put, new Revision(response.Revision), response.Deduplicated);
    }

    /// <inheritdoc/>
    public async ValueTask<DeleteResult> DeleteAsync(
        DeleteOperation delete,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(delete);
        TransactionReads.ThrowIfInside(this);
        ThrowIf(RequestChecks.Check(delete));
        StoreWrite write = new() { Delete = ClientTranslation.Request(delete), MaxBytes = delete.MaxBytes };
        WriteResponse response = await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false);
        return ClientTranslation.Result(response.Delete, new Revision(response.Revision), response.Deduplicated);
    }

    /// <inheritdoc/>
    public ValueTask<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        DeleteAsync(new DeleteOperation(range), cancellationToken);

    /// <inheritdoc/>
    /// <remarks>Through a client, transactions are nested at most 40 deep.</remarks>
    public async ValueTask<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ThrowIf(RequestChecks.CheckForm(transaction, OperationLimits.OfLog));
        if (!transaction.IsReadOnly)
        {
            TransactionReads.ThrowIfInside(this);
            StoreWrite write = new() { Txn = ClientTranslation.Request(transaction), MaxBytes = transaction.MaxBytes };
            WriteResponse written = await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false);
            return ClientTranslation.Result(written.Txn, new Revision(written.Revision), written.Deduplicated);
        }

        if (TransactionReads.Current is { } running)
        {
            return running.Transact(this, transaction, new Revision(calls.Core.Seen.Number));
        }

        ReadRequest read = new() { Txn = ClientTranslation.Request(transaction), MaxBytes = transaction.MaxBytes };
        ReadResponse response = await calls
            .ReadAsync(read, readOnlyConsistency ?? ReadConsistency.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        return ClientTranslation.Result(response.Txn, new Revision(response.Revision));
    }

    /// <inheritdoc/>
    public ValueTask<TransactionResult> TransactAsync(
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => TransactAsync(TransactionBuilder.Run(build), null, cancellationToken);

    /// <summary>Makes an async function an error of the compiler. Use <c>CommitAsync</c> for it.</summary>
    [Obsolete(TransactionBuilder.NotAsync, error: true), EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<TransactionResult> TransactAsync(
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException(TransactionBuilder.NotAsync);

    /// <inheritdoc/>
    public async ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    )
    {
        RangeResult read = await RangeAsync(KeyRange.Single(key), consistency, cancellationToken).ConfigureAwait(false);
        return read.Pairs is [{ } pair] ? pair : null;
    }

    /// <inheritdoc/>
    public async ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(query);
        ThrowIf(RequestChecks.Check(query));
        TransactionReads.HasReadOnThread = true;
        if (TransactionReads.Current is { } running)
        {
            return running.Range(this, query);
        }

        ReadRequest read = new() { Range = ClientTranslation.Request(query), MaxBytes = query.MaxBytes };
        ReadResponse response = await calls.ReadAsync(read, consistency, cancellationToken).ConfigureAwait(false);
        return ClientTranslation.Result(response.Range, new Revision(response.Revision));
    }

    /// <inheritdoc/>
    public async ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default)
    {
        Revision now = await RevisionAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        return TransactionReads.Current?.Pin(this, now) ?? now;
    }

    /// <inheritdoc cref="WatchAsync(WatchQuery, CancellationToken)"/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => WatchAsync(new WatchQuery(range) { From = from }, cancellationToken);

    /// <summary>
    /// Watches as a replica does: each event once, in order. It goes on at the next server, and waits while there is none.
    /// </summary>
    /// <remarks>
    /// Without a first revision, this call blocks the thread for a round trip. So no change after the call is missed.
    /// </remarks>
    /// <exception cref="LoomException">At once: the query can never work, or that round trip has failed.</exception>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default)
    {
        calls.ThrowIfDisposed();
        WatchChecks.Check(query);
        if (TransactionReads.Current is not null)
        {
            throw TransactionErrors.Unprotected("a watch");
        }

        if (query.From.Number == 0)
        {
            Revision now = RevisionAsync(ReadConsistency.Local, cancellationToken).AsTask().GetAwaiter().GetResult();
            query = query with { From = now.Next };
        }

        return new ResumingWatch(calls.Core, calls.Credentials, ClientTranslation.Request(query)).ReadAsync(
            cancellationToken
        );
    }

    /// <summary>
    /// The same client with the token of another caller, or without any rights. The view shares the connection and the
    /// session, and owns nothing.
    /// </summary>
    /// <exception cref="NotSupportedException">The identity is a user's name: a server takes no client's word for that.</exception>
    public ILoomStore As(LoomIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(identity);
        if (identity.Token is null && identity != LoomIdentity.Anonymous)
        {
            throw CallerCalls.NotSupported("call as a user by name", "LoomIdentity.OfToken");
        }

        // Without any token, the call would have the rights of the client's certificate.
        string token = identity.Token is { } text && ClientSettings.IsToken(text) ? text : "none";
        return new LoomClient(new CallerCalls(calls.Core, new Credentials(token), isView: true));
    }

    /// <summary>Closes the connections. Calls and watches that are under way end with Stopped.</summary>
    public ValueTask DisposeAsync() => calls.IsView ? ValueTask.CompletedTask : calls.Core.DisposeAsync();

    // A client does not know when rights change. The server checks each write all the same.
    (string Name, long Rights)? IStoreView.FindUser() => calls.Credentials.Token is { } token ? (token, 0) : null;

    private static void ThrowIf(RequestError? error)
    {
        if (error is { } found)
        {
            throw Refusals.ToException(found);
        }
    }

    private async ValueTask<Revision> RevisionAsync(ReadConsistency consistency, CancellationToken token) =>
        new((await calls.ReadAsync(new ReadRequest(), consistency, token).ConfigureAwait(false)).Revision);
}
