using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Loom.Client;
using Loom.Client.Calls;
using Loom.Client.Options;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom;

/// <summary>
/// A store for a program that has no replica of its own. It calls one server over gRPC, and fails over to another when
/// that one fails. Records, jobs and locks work as on a replica, with the rights of the client's user. The client is
/// thread-safe, so create one for the whole process.
/// </summary>
/// <remarks>
/// <para>A write is applied once, even when the client retries it at another server. Each read, even a local one, sees
/// all that the client has written or read before.</para>
/// <para>When its cluster is restored, the client ends for good: its watches, locks and calls fail with NewEpoch, and
/// you must create a new client. A call fails with NoQuorum if no server is reached within
/// <see cref="LoomClientOptions.RequestTimeout"/>.</para>
/// <para>To administer the cluster, use a replica (<c>ILoomReplica</c>) or the command <c>loom</c>.</para>
/// </remarks>
public sealed class LoomClient : ILoomStore
{
    private readonly CallerCalls calls;

    /// <summary>Creates a client. It connects at its first call.</summary>
    /// <param name="options">The settings, which are copied. If null, the client calls a node on this machine.</param>
    /// <exception cref="LoomException">CannotOpen, if the options are wrong. The message lists all faults.</exception>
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
        calls = new CallerCalls(new SharedClientState(new ClientSettings(options)), credentials, isView: false);
    }

    /// <summary>Creates a client for these servers, with the default options. It connects at its first call.</summary>
    /// <param name="endpoints">The URLs of some servers, such as <c>http://loom:2379</c>. Separate several with
    /// commas.</param>
    /// <exception cref="LoomException">CannotOpen, if an endpoint is not a valid address.</exception>
    [OverloadResolutionPriority(-1)]
    public LoomClient(string endpoints)
        : this(new LoomClientOptions { Endpoints = LoomClientOptions.Split(endpoints) }) { }

    [OverloadResolutionPriority(-1)]
    internal LoomClient(CallerCalls calls) => this.calls = calls;

    /// <inheritdoc/>
    public ILoomLeases Leases => field ??= new ClientLeases(calls);

    /// <summary>
    /// Manages users, roles and tokens. If the response to a change is lost, the change is not retried, and fails with
    /// an unknown outcome.
    /// </summary>
    public ILoomAuth Auth => field ??= new ClientAuth(calls);

    /// <inheritdoc/>
    public TimeProvider Time => calls.Shared.Time;

    /// <inheritdoc/>
    public JsonSerializerOptions? JsonOptions => calls.Shared.Settings.JsonOptions;

    /// <summary>Gives tests, and callers of the server's other gRPC services, access to this client's calls.</summary>
    internal CallerCalls Calls => calls;

    object ILoomStore.Shared => calls.Shared;

    StoreHistory ILoomStore.History => calls.Shared.Servers.History;

    long ILoomStore.ClusterTime => 0;

    bool ILoomStore.IsView => calls.IsView;

    Meter? ILoomStore.Meter => calls.Shared.Meter;

    DroppedErrors ILoomStore.DroppedErrors => calls.Shared.Settings.DroppedErrors;

    SlowQueries ILoomStore.SlowQueries => calls.Shared.SlowQueries;

    ILoomStore ILoomKeys.Unfenced => this;

    /// <summary>
    /// Creates a client, and waits until a server has accepted it. So a wrong address or password fails here, and not
    /// at the first call as with the constructor.
    /// </summary>
    /// <param name="endpoints">The URLs of some servers, such as <c>http://loom:2379</c>. Separate several with
    /// commas.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>The client. Keep one for the whole process, and dispose of it at the end.</returns>
    /// <exception cref="LoomException">CannotOpen, if the options are wrong. NoQuorum, if no server responds within the
    /// request timeout (15 s by default).</exception>
    public static Task<LoomClient> ConnectAsync(string endpoints, CancellationToken cancellationToken = default) =>
        ConnectAsync(new LoomClientOptions { Endpoints = LoomClientOptions.Split(endpoints) }, cancellationToken);

    /// <inheritdoc cref="ConnectAsync(string, CancellationToken)" path="/summary|/returns|/exception"/>
    public static async Task<LoomClient> ConnectAsync(
        LoomClientOptions options,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        LoomClient client = new(options);
        try
        {
            await client.GetInfoAsync(cancellationToken).ConfigureAwait(false);
            return client;
        }
        catch
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        LeaseId lease = default,
        CancellationToken cancellationToken = default
    ) =>
        (
            await PutAsync(new PutOperation(key, value) { Lease = lease }, cancellationToken).ConfigureAwait(false)
        ).Revision;

    /// <inheritdoc/>
    public async Task<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(put);
        TransactionReads.ThrowIfInside(this);
        ThrowIf(OperationChecks.Check(put));
        StoreWrite write = OperationRequests.Write(put);
        WriteResponse response = await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false);
        return ClientTranslation.Result(response.Put, new Revision(response.Revision), response.Deduplicated);
    }

    /// <inheritdoc/>
    public async Task<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(delete);
        TransactionReads.ThrowIfInside(this);
        ThrowIf(OperationChecks.Check(delete));
        StoreWrite write = OperationRequests.Write(delete, delete.MaxBytes);
        WriteResponse response = await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false);
        return ClientTranslation.Result(response.Delete, new Revision(response.Revision), response.Deduplicated);
    }

    /// <inheritdoc/>
    public Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        DeleteAsync(new DeleteOperation(range), cancellationToken);

    /// <inheritdoc/>
    /// <remarks>Through a client, transactions are nested at most 40 deep.</remarks>
    public async Task<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(transaction);
        ThrowIf(OperationChecks.CheckForm(transaction));
        if (!transaction.IsReadOnly)
        {
            TransactionReads.ThrowIfInside(this);
            StoreWrite write = OperationRequests.Write(new NestedOperation(transaction), transaction.MaxBytes);
            WriteResponse written = await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false);
            return ClientTranslation.Result(written.Txn, new Revision(written.Revision), written.Deduplicated) with
            {
                Counter = written.Counter,
                AppliedCount = written.AppliedCount,
                HasRivals = written.HasRivals,
                PlacesAhead = written.HasPlacesAhead ? written.PlacesAhead : null,
            };
        }

        if (TransactionReads.Current is { } running)
        {
            return await running.TransactAsync(this, transaction).ConfigureAwait(false);
        }

        ReadRequest read = OperationRequests.Read(new NestedOperation(transaction), transaction.MaxBytes);
        ReadResponse response = await calls
            .ReadAsync(read, readOnlyConsistency ?? ReadConsistency.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        return ClientTranslation.Result(response.Txn, new Revision(response.Revision));
    }

    /// <inheritdoc/>
    public async ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    )
    {
        RangeResult read = await RangeAsync(KeyRange.Single(key), consistency, cancellationToken).ConfigureAwait(false);
        return read.KeyValues is [{ } pair] ? pair : null;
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
        if (TransactionReads.Current is { } running)
        {
            return await running.RangeAsync(this, query).ConfigureAwait(false);
        }

        return await WholePages.ReadAsync(calls, query, consistency, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        TransactionReads.WatchCurrentAsync(NewestRevisionAsync(cancellationToken));

    private async ValueTask<Revision> NewestRevisionAsync(CancellationToken cancellationToken)
    {
        Revision now = new(
            (
                await calls.ReadAsync(new(), ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false)
            ).Revision
        );
        return TransactionReads.Current?.Pin(this, now) ?? now;
    }

    /// <inheritdoc/>
    public async ValueTask<Revision> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default)
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        RevisionAtResponse response = await calls
            .CallAsync(
                call,
                new RevisionAtRequest { Date = time.ToUnixTimeMilliseconds() },
                static (server, request, options) => server.Data.RevisionAtAsync(request, options)
            )
            .ConfigureAwait(false);
        return call.See(response.Revision);
    }

    /// <inheritdoc/>
    public async ValueTask<DateTimeOffset?> TimeOfAsync(
        Revision revision,
        CancellationToken cancellationToken = default
    )
    {
        TimeOfResponse response = await calls
            .CallAsync(
                CallKind.Read,
                new TimeOfRequest { Revision = revision.Number },
                static (server, request, options) => server.Data.TimeOfAsync(request, options),
                cancellationToken
            )
            .ConfigureAwait(false);
        return response.HasDate ? DateTimeOffset.FromUnixTimeMilliseconds(response.Date) : null;
    }

    /// <inheritdoc/>
    public async ValueTask<StoreInfo> GetInfoAsync(CancellationToken cancellationToken = default)
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        InfoResponse response = await calls
            .CallAsync(
                call,
                new InfoRequest { MinRevision = call.History.Seen.Number },
                static (server, request, options) => server.Data.InfoAsync(request, options)
            )
            .ConfigureAwait(false);
        return new StoreInfo
        {
            Revision = call.See(response.Revision),
            Epoch = response.Epoch,
            ClusterTime = TimeSpan.FromMicroseconds(response.ClusterMicroseconds),
            Datacenter = calls.Shared.Settings.Datacenter ?? "",
            HasQuorum = response.HasQuorum,
            IsPausedAfterRestore = response.PausedAfterRestore,
            QuotaBytes = response.QuotaBytes,
        };
    }

    /// <summary>
    /// Discards the history before a revision on all members, to free memory and disk space. Current values stay. Reads
    /// and watches at an earlier revision fail afterwards. By default Loom compacts by itself, so few applications need
    /// this call.
    /// </summary>
    /// <param name="revision">The oldest revision that stays readable.</param>
    /// <param name="waitUntilFreed">Whether to wait until the server that the client calls has freed the memory (etcd's
    /// <c>physical</c>). Disk space is reclaimed later in either case.</param>
    /// <param name="cancellationToken">Stops the waiting. The compaction may still take place.</param>
    /// <returns>The current revision of the store.</returns>
    public async Task<Revision> CompactAsync(
        Revision revision,
        bool waitUntilFreed = false,
        CancellationToken cancellationToken = default
    )
    {
        StoreWrite write = new()
        {
            Compact = new() { Revision = revision.Number, WaitUntilFreed = waitUntilFreed },
        };
        return new Revision((await calls.WriteAsync(write, cancellationToken).ConfigureAwait(false)).Revision);
    }

    /// <inheritdoc cref="WatchAsync(WatchQuery, CancellationToken)"/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => WatchAsync(new WatchQuery(range) { From = from }, cancellationToken);

    /// <summary>
    /// Streams the changes of a range of keys, each event once and in order, as a replica does. If the server fails,
    /// the watch resumes at the next server, and waits while there is none.
    /// </summary>
    /// <remarks>If the query has no start revision, the client asks its server for one, and its later calls wait for
    /// the response. So the watch has each change that this client makes or reads after this call. To see all that
    /// another process does from now on, await <see cref="ReadBarrierAsync"/> and start after its revision.</remarks>
    /// <exception cref="LoomException">Thrown at once if the query can never work, and during the enumeration if the
    /// start revision could not be fetched.</exception>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default)
    {
        calls.ThrowIfDisposed();
        WatchChecks.Check(query);
        if (TransactionReads.Current is not null)
        {
            throw TransactionErrors.Unprotected("a watch");
        }

        WatchRequest request = ClientTranslation.Request(query);
        return query.From.Number == 0
            ? WatchAfterAsync(calls.BeginWatchAsync(cancellationToken), request, cancellationToken)
            : Watch(request).ReadAsync(query.IncludeBookmarks, cancellationToken);
    }

    /// <summary>
    /// Returns a view of this client that calls with another caller's token, or anonymously. The view shares the
    /// connection and the session, so it need not be disposed of.
    /// </summary>
    /// <exception cref="ArgumentException">The identity is a user's name. A server accepts only a token from a
    /// client.</exception>
    public ILoomStore As(LoomIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(identity);
        if (identity.Token is null && identity != LoomIdentity.Anonymous)
        {
            throw new ArgumentException(
                "A server accepts no user's name from a client without proof. Use LoomIdentity.FromToken.",
                nameof(identity)
            );
        }

        // Send an invalid token rather than none. Without one, the call would have the rights of the client's
        // certificate.
        string token = identity.Token is { } text && ClientSettings.IsToken(text) ? text : "none";
        return new LoomClient(new CallerCalls(calls.Shared, new Credentials(token), isView: true));
    }

    /// <summary>
    /// Closes the connections. Calls and watches that are under way fail with the error code Stopped.
    /// </summary>
    public ValueTask DisposeAsync() => calls.IsView ? ValueTask.CompletedTask : calls.Shared.DisposeAsync();

    // A client does not learn when rights change, so it reports 0 for them. The server still checks each write.
    async ValueTask<TimeSpan> ILoomStore.AskPaceAsync(CancellationToken cancellationToken)
    {
        PaceResponse response = await calls
            .CallAsync(
                CallKind.Read,
                new PaceRequest(),
                static (server, request, options) => server.Data.PaceAsync(request, options),
                cancellationToken
            )
            .ConfigureAwait(false);
        return TimeSpan.FromMicroseconds(response.AllowedMicroseconds);
    }

    ValueTask<byte[]> ILoomStore.GetCursorKeyAsync(string map, CancellationToken cancellationToken) =>
        CursorKeyCall.RunAsync(this, calls, map, cancellationToken);

    (string Name, long Rights)? ILoomStore.FindUser() => calls.Credentials.Token is { } token ? (token, 0) : null;

    private static void ThrowIf(RequestError? error)
    {
        if (error is { } found)
        {
            throw Refusals.ToException(found);
        }
    }

    private ResumingWatch Watch(WatchRequest request) => new(calls.Shared, calls.Credentials, request);

    private async IAsyncEnumerable<WatchBatch> WatchAfterAsync(
        Task<Revision> now,
        WatchRequest request,
        [EnumeratorCancellation] CancellationToken token
    )
    {
        request.StartRevision = (await now.WaitAsync(token).ConfigureAwait(false)).Next.Number;
        await foreach (WatchBatch batch in Watch(request).ReadAsync(showsBookmarks: false, token).ConfigureAwait(false))
        {
            yield return batch;
        }
    }
}
