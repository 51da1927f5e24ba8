using System.Diagnostics.Metrics;
using System.Text.Json;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Replica;
using Loom.Store.Rules;
using Loom.Store.State;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom;

// Each call asks CallerAccess whether the caller may make it, and then has StoreReplica carry it out. The other files
// of this class have the calls by subject. As(identity) returns another LoomStore over the same replica.

/// <summary>
/// A replica of the store inside this process: a full copy of the data, and a member or an observer of its cluster. Get
/// one from <c>OpenAsync</c>, and share it between all threads.
/// </summary>
/// <remarks>Disposing of the store transfers leadership, finishes the running calls and closes the files, within five
/// seconds. <see cref="LoomOptions.LeaveOnStop"/> adds to that time.</remarks>
public sealed partial class LoomStore : ILoomReplica
{
    private LoomLeases? leases;
    private LoomAuth? auth;
    private LoomCluster? cluster;
    private LoomMaintenance? maintenance;
    private string? awaited;

    /// <summary>Creates the store for the services of a host, which are constructed before the replica is opened.</summary>
    internal LoomStore(AwaitedReplica replica)
        : this(new CallerAccess(replica)) { }

    /// <summary>Creates the store of the embedding process. Disposing of it closes the replica.</summary>
    internal LoomStore(StoreReplica replica)
        : this(new CallerAccess(replica)) { }

    private LoomStore(CallerAccess access) => Access = access;

    /// <inheritdoc/>
    public ILoomLeases Leases => leases ??= new LoomLeases(Access);

    /// <inheritdoc/>
    public ILoomAuth Auth => auth ??= new LoomAuth(Access);

    /// <inheritdoc/>
    public ILoomCluster Cluster => cluster ??= new LoomCluster(Access);

    /// <inheritdoc/>
    public ILoomMaintenance Maintenance => maintenance ??= new LoomMaintenance(Access);

    /// <inheritdoc/>
    public ILoomDiagnostics Diagnostics => new LoomDiagnostics(Access);

    /// <inheritdoc/>
    public LoomStatus Status => Replica.Status;

    /// <inheritdoc/>
    public TimeProvider Time => IsOpen ? Replica.Time : TimeBeforeOpen;

    /// <inheritdoc/>
    public JsonSerializerOptions? JsonOptions => JsonOfHost is { } host ? host.Value : Replica.Options.JsonOptions;

    /// <summary>
    /// The JSON options of a host. They are kept here because its services may create maps before the replica opens, or
    /// on the replica of a test.
    /// </summary>
    internal Lazy<JsonSerializerOptions?>? JsonOfHost { get; init; }

    /// <summary>
    /// The clock to use before the replica is open, which later follows the replica's. The services of a host may ask
    /// for it when they are constructed.
    /// </summary>
    internal TimeProvider TimeBeforeOpen
    {
        get => field ??= new StoreTime(() => IsOpen ? (Replica.Time as StoreTime)?.Date : null);
        set;
    }

    /// <summary>True once the store has a replica. It stays true after the store is closed.</summary>
    internal bool IsOpen => Access.Awaited.IsOpen;

    /// <summary>How far the host is with opening the replica, or null once that is open.</summary>
    internal string? WhyNotOpen => IsOpen ? null : Access.Awaited.Reason;

    /// <summary>
    /// A description of what the store's host still waits for before it is ready, or null if nothing.
    /// </summary>
    internal string? Awaited
    {
        get => Volatile.Read(ref awaited);
        set => Volatile.Write(ref awaited, value);
    }

    /// <summary>The replica, which the stores of all identities share.</summary>
    internal StoreReplica Replica => Access.Replica;

    /// <summary>Waits until the store is open, and opens it if its host has not started yet.</summary>
    /// <remarks>An application of EF Core migrates and seeds its database before it runs its host.</remarks>
    internal async Task OpenEarlyAsync(CancellationToken cancellationToken)
    {
        if (!IsOpen && Access.Awaited.OpenEarly is { } open)
        {
            await open().WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        await Access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
    }

    internal LoomImport Import => new(Access);

    object ILoomStore.Shared => Access.Awaited.Identity;

    bool ILoomStore.IsOpen => IsOpen;

    StoreHistory ILoomStore.History => Access.Awaited.History;

    long ILoomStore.ClusterTime => Replica.LogTime;

    bool ILoomStore.IsView => !Access.Trusts;

    Meter? ILoomStore.Meter => Replica.Meter;

    DroppedErrors ILoomStore.DroppedErrors => IsOpen ? Replica.DroppedErrors : new(NullLogger.Instance);

    SlowQueries ILoomStore.SlowQueries =>
        IsOpen ? Replica.SlowQueries : new(NullLogger.Instance, meter: null, TimeProvider.System);

    ILoomStore ILoomKeys.Unfenced => this;

    private CallerAccess Access { get; }

    ValueTask ILoomStore.WaitUntilOpenAsync(CancellationToken cancellationToken) =>
        Access.WaitUntilOpenAsync(cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<StoreInfo> GetInfoAsync(CancellationToken cancellationToken = default)
    {
        await Access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        LoomStatus status = Status;
        RaftNodeStatus raft = status.Raft;
        Member? self = status.Listed.Find(raft.MemberId);
        return new StoreInfo
        {
            Revision = status.Revision,
            Epoch = status.Epoch,
            IsPausedAfterRestore = status.IsPausedAfterRestore,
            ClusterTime = TimeSpan.FromTicks(Replica.LogTime / TimeSpan.NanosecondsPerTick),
            MemberName = self?.Name,
            Datacenter = self?.Datacenter ?? raft.ObserverDatacenter ?? "",
            HasQuorum = status.HasQuorum,
            QuotaBytes = status.QuotaBytes,
        };
    }

    /// <inheritdoc/>
    ILoomStore ILoomStore.As(LoomIdentity identity) => As(identity);

    /// <inheritdoc/>
    public ILoomReplica As(LoomIdentity identity)
    {
        ArgumentNullException.ThrowIfNull(identity);
        return new LoomStore(Access.As(identity)) { JsonOfHost = JsonOfHost };
    }

    /// <summary>
    /// Returns a store of the same caller for one write that a remote client has numbered itself, so that a retry is
    /// applied only once. Do not dispose of either store.
    /// </summary>
    internal LoomStore For(ClientWrite write) => new(Access.For(write));

    ValueTask<TimeSpan> ILoomStore.AskPaceAsync(CancellationToken cancellationToken) =>
        Replica.AskPaceAsync(cancellationToken);

    async ValueTask<byte[]> ILoomStore.GetCursorKeyAsync(string map, CancellationToken cancellationToken)
    {
        await Access.WaitAsync(ReadConsistency.Local, cancellationToken).ConfigureAwait(false);
        Access.RequireState();
        string partialReader = "";
        Access.Require(Access.Auth.State, (users, user) =>
        {
            partialReader = Authorization.CheckRead(users, user, new MapKeys(map).Records) == 0 ? "" : user.Name;
            return 0;
        });

        // This store is not disposed of, because that would close the replica.
        LoomStore trusted = new(Access.Awaited);
        return await CursorSecret.DeriveKeyAsync(trusted, map, partialReader, cancellationToken).ConfigureAwait(false);
    }

    (string Name, long Rights)? ILoomStore.FindUser()
    {
        AuthState users = Access.Auth.State;
        string? name = users.IsEnabled ? Access.NameIn(users) : "";
        return name is not null ? (name, users.Revision) : null;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        // Only the store of the embedding process owns the replica. That of another identity has nothing to close.
        if (IsOpen && Access.Trusts)
        {
            return Replica.DisposeAsync();
        }

        return ValueTask.CompletedTask;
    }
}
