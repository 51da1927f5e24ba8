using System.Buffers;
using System.Diagnostics.Metrics;
using System.Text.Json;
using Loom.Core.Diagnostics;
using Loom.Core.Model;

namespace Loom.TestSupport;

/// <summary>
/// Passes each call on to a real store, so that a test can act before one. Only Loom's own tests can do this, because the
/// interface has internal members. To the code above it, it is another process, with its own queues, leases and ids.
/// </summary>
public class ForwardingStore(ILoomReplica inner) : ILoomReplica
{
    public ILoomLeases Leases => inner.Leases;

    public ILoomAuth Auth => inner.Auth;

    public TimeProvider Time => inner.Time;

    public JsonSerializerOptions? JsonOptions => inner.JsonOptions;

    public virtual LoomStatus Status => inner.Status;

    public virtual ILoomCluster Cluster => inner.Cluster;

    public ILoomMaintenance Maintenance => inner.Maintenance;

    public ILoomDiagnostics Diagnostics => inner.Diagnostics;

    ILoomStore ILoomKeys.Unfenced => this;

    object ILoomStore.Shared => this;

    StoreHistory ILoomStore.History => inner.History;

    long ILoomStore.ClusterTime => inner.ClusterTime;

    bool ILoomStore.IsView => false;

    Meter? ILoomStore.Meter => inner.Meter;

    DroppedErrors ILoomStore.DroppedErrors => inner.DroppedErrors;

    SlowQueries ILoomStore.SlowQueries => inner.SlowQueries;

    public Task<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        LeaseId lease = default,
        CancellationToken cancellationToken = default
    ) => Before(nameof(PutAsync)).PutAsync(key, value, lease, cancellationToken);

    public Task<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default) =>
        Before(nameof(PutAsync)).PutAsync(put, cancellationToken);

    public Task<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default) =>
        Before(nameof(DeleteAsync)).DeleteAsync(delete, cancellationToken);

    public Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        Before(nameof(DeleteAsync)).DeleteAsync(range, cancellationToken);

    public Task<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    ) => Before(nameof(TransactAsync)).TransactAsync(transaction, readOnlyConsistency, cancellationToken);

    public ValueTask<KeyValue?> GetAsync(
        ReadOnlyMemory<byte> key,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => Before(nameof(GetAsync)).GetAsync(key, consistency, cancellationToken);

    public virtual ValueTask<RangeResult> RangeAsync(
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken = default
    ) => Before(nameof(RangeAsync)).RangeAsync(query, consistency, cancellationToken);

    public KeyValue? Get(ReadOnlyMemory<byte> key) => Before(nameof(Get)).Get(key);

    public bool TryGet(ReadOnlyMemory<byte> key, IBufferWriter<byte> value, out Revision modRevision) =>
        Before(nameof(TryGet)).TryGet(key, value, out modRevision);

    public virtual RangeResult Range(RangeQuery query) => Before(nameof(Range)).Range(query);

    public IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => Before(nameof(WatchAsync)).WatchAsync(range, from, cancellationToken);

    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default) =>
        Before(nameof(WatchAsync)).WatchAsync(query, cancellationToken);

    public ValueTask<Revision> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        Before(nameof(ReadBarrierAsync)).ReadBarrierAsync(cancellationToken);

    public ValueTask<Revision> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default) =>
        Before(nameof(RevisionAtAsync)).RevisionAtAsync(time, cancellationToken);

    public ValueTask<DateTimeOffset?> TimeOfAsync(Revision revision, CancellationToken cancellationToken = default) =>
        Before(nameof(TimeOfAsync)).TimeOfAsync(revision, cancellationToken);

    public ValueTask<StoreInfo> GetInfoAsync(CancellationToken cancellationToken = default) =>
        Before(nameof(GetInfoAsync)).GetInfoAsync(cancellationToken);

    public virtual ILoomReplica As(LoomIdentity identity) => inner.As(identity);

    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return inner.DisposeAsync();
    }

    ILoomStore ILoomStore.As(LoomIdentity identity) => As(identity);

    ValueTask<TimeSpan> ILoomStore.AskPaceAsync(CancellationToken cancellationToken) =>
        inner.AskPaceAsync(cancellationToken);

    ValueTask<byte[]> ILoomStore.GetCursorKeyAsync(string map, CancellationToken cancellationToken) =>
        inner.GetCursorKeyAsync(map, cancellationToken);

    (string Name, long Rights)? ILoomStore.FindUser() => inner.FindUser();

    /// <summary>Runs before each read and write, with the name of its method.</summary>
    protected virtual void OnCall(string name) { }

    private ILoomReplica Before(string name)
    {
        OnCall(name);
        return inner;
    }
}
