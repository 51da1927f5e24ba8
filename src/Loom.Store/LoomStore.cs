using System.Text.Json;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Model;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom;

/// <summary>
/// A replica of the store inside this process. <c>OpenAsync</c> returns it ready; disposing transfers leadership,
/// drains and closes within five seconds. <see cref="LoomOptions.LeaveOnStop"/> comes before that.
/// </summary>
/// <remarks>
/// Each call stands here, by subject in the other parts of this class: it asks <see cref="CallerAccess"/> whether the
/// caller may, and the <see cref="StoreReplica"/> to do it. The store of another identity (<see cref="As"/>) is one
/// more of this class over the same replica.
/// </remarks>
public sealed partial class LoomStore : ILoomReplica, IStoreView
{
    // Null only in a host that made the store for its services and has not opened the replica yet.
    private CallerAccess? access;
    private LoomLeases? leases;
    private LoomAuth? auth;
    private LoomCluster? cluster;
    private LoomMaintenance? maintenance;
    private string? awaited;

    /// <summary>
    /// A store for the services of a host, which are made before the replica is opened. Until <see cref="Open"/> each
    /// call says so.
    /// </summary>
    internal LoomStore() { }

    /// <summary>The store of the embedding process, which closes the replica.</summary>
    internal LoomStore(StoreReplica replica)
        : this(new CallerAccess(replica)) { }

    private LoomStore(CallerAccess access) => this.access = access;

#if !LOOM_MUTATIONS // the simulator compiles neither Storage/ nor the factory, and puts its stores together itself
    /// <summary>
    /// Opens this member's replica and replays what its log says to be committed. A cluster of one is ready for
    /// everything when this returns; a member of a larger cluster waits for its peers call by call, so members may be
    /// started in any order. One that was here before serves local reads at once; one that has no state yet, because
    /// its cluster has not formed or its directory was emptied, refuses them with
    /// <see cref="LoomErrorCode.NotInitialized"/> until it has: <see cref="ReadBarrierAsync"/> waits for that, up to
    /// <see cref="LoomOptions.RequestTimeout"/>.
    /// </summary>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.CannotOpen"/> or
    /// <see cref="LoomErrorCode.Corruption"/>; the message names all faults and what to do.</exception>
    public static async ValueTask<LoomStore> OpenAsync(
        LoomOptions? options = null,
        CancellationToken cancellationToken = default
    ) => new(await LoomStoreFactory.OpenAsync(options ?? new LoomOptions(), cancellationToken).ConfigureAwait(false));
#endif

    /// <inheritdoc/>
    public ILoomLeases Leases => leases ??= new LoomLeases(Access);

    /// <inheritdoc/>
    public ILoomReplicaAuth Auth => auth ??= new LoomAuth(Access);

    /// <inheritdoc/>
    ILoomAuth ILoomStore.Auth => Auth;

    /// <inheritdoc/>
    public ILoomCluster Cluster => cluster ??= new LoomCluster(Access);

    /// <inheritdoc/>
    public ILoomMaintenance Maintenance => maintenance ??= new LoomMaintenance(Access);

    /// <inheritdoc/>
    public ILoomDiagnostics Diagnostics => new LoomDiagnostics(Access);

    /// <inheritdoc/>
    public LoomStatus Status => Replica.Status;

    /// <inheritdoc/>
    public TimeProvider Time => Volatile.Read(ref access)?.Replica.Time ?? TimeBeforeOpen;

    /// <inheritdoc/>
    public JsonSerializerOptions? JsonOptions => JsonOfHost is { } host ? host.Value : Replica.Options.JsonOptions;

    /// <summary>The JSON options of a host. Its services may make maps before the replica opens, or on that of a test.</summary>
    internal Lazy<JsonSerializerOptions?>? JsonOfHost { get; init; }

    /// <summary>The clock that the replica will have: the services of a host may ask for it when they are made.</summary>
    internal TimeProvider TimeBeforeOpen
    {
        get => field ??= new StoreTime(() => (Volatile.Read(ref access)?.Replica.Time as StoreTime)?.Date);
        set;
    }

    /// <summary>Whether there is a replica to call. Once open, a store stays so, also when it is closed.</summary>
    internal bool IsOpen => Volatile.Read(ref access) is not null;

    /// <summary>What the host of this store waits for before it is ready; null: nothing.</summary>
    internal string? Awaited
    {
        get => Volatile.Read(ref awaited);
        set => Volatile.Write(ref awaited, value);
    }

    /// <summary>What all callers share.</summary>
    internal StoreReplica Replica => Access.Replica;

    internal LoomImport Import => new(Access);

    object IStoreView.Shared => Replica;

    StoreHistory IStoreView.History => Volatile.Read(ref access)?.Replica.Machine.History ?? StoreHistory.Endless;

    long IStoreView.ClusterTime => Replica.LogTime;

    bool IStoreView.IsView => !Access.Trusts;

    private CallerAccess Access => Volatile.Read(ref access) ?? throw NodeErrors.NotOpen();

    /// <inheritdoc/>
    public ValueTask<StoreInfo> GetInfoAsync(CancellationToken cancellationToken = default)
    {
        LoomStatus status = Status;
        RaftNodeStatus raft = status.Raft;
        Member? self = status.Configuration.Find(raft.MemberId);
        return new(
            new StoreInfo
            {
                Revision = status.Revision,
                Epoch = status.Epoch,
                ClusterTime = TimeSpan.FromTicks(Replica.LogTime / TimeSpan.NanosecondsPerTick),
                MemberName = self?.Name,
                Datacenter = self?.Datacenter ?? raft.ObserverDatacenter ?? "",
                HasQuorum = Readiness.QuorumRefusal(raft) is null,
            }
        );
    }

    /// <inheritdoc/>
    ILoomStore ILoomStore.As(LoomIdentity identity) => As(identity);

    /// <inheritdoc/>
    public ILoomReplica As(LoomIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(identity);
        return new LoomStore(Access.As(identity)) { JsonOfHost = JsonOfHost };
    }

    /// <summary>The same caller's store for one write in the session of a client. Dispose of neither.</summary>
    internal LoomStore For(ClientWrite write) => new(Access.For(write));

    (string Name, long Rights)? IStoreView.FindUser()
    {
        AuthState users = Access.Auth.State;
        return (users.IsEnabled ? Access.NameIn(users) : "") is { } name ? (name, users.Revision) : null;
    }

    /// <summary>Gives its replica to a store that was made without one.</summary>
    internal void Open(StoreReplica replica) => Volatile.Write(ref access, new CallerAccess(replica));

    /// <inheritdoc/>
    public ValueTask DisposeAsync() =>
        // The store of another identity owns nothing.
        Volatile.Read(ref access)
            is { Trusts: true } own
            ? own.Replica.DisposeAsync()
            : ValueTask.CompletedTask;
}
