using Loom.Core.Subscriptions;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Loom.Store.Inspection;
using Loom.Store.Replica;
using Loom.Store.Watch;

namespace Loom;

/// <summary>
/// Extension methods that give Loom's own higher layers access to a store beyond its public interfaces.
/// </summary>
internal static class ReplicaExtensions
{
    extension(ILoomCluster cluster)
    {
        public MemberRpc Rpc => ((LoomCluster)cluster).Rpc;
    }

    /// <summary>
    /// Returns how far the host is with opening the store, or null once it is open. A probe must ask this first,
    /// because all other members of the store wait for the opening.
    /// </summary>
    public static string? WhyNotOpen(this ILoomReplica store) => (store as LoomStore)?.WhyNotOpen;

    public static LoomWatchStream OpenWatches(this ILoomReplica store, WatchShare? share = null) =>
        ((LoomStore)store).OpenWatches(share);

    /// <inheritdoc cref="LoomStore.WatchAsync(WatchQuery, WatchShare, CancellationToken)"/>
    public static IAsyncEnumerable<WatchBatch> WatchAsync(
        this ILoomReplica store,
        WatchQuery query,
        WatchShare? share,
        CancellationToken token
    ) => ((LoomStore)store).WatchAsync(query, share, token);

    /// <inheritdoc cref="LoomLeases.KeepAliveByIdAsync"/>
    public static Task<LeaseRenewal> KeepAliveByIdAsync(this ILoomReplica store, LeaseId id) =>
        ((LoomLeases)store.Leases).KeepAliveByIdAsync(id);

    /// <inheritdoc cref="LoomStore.For"/>
    public static ILoomReplica For(this ILoomReplica store, ClientWrite write) => ((LoomStore)store).For(write);

    public static LoomImport Import(this ILoomReplica store) => ((LoomStore)store).Import;

    /// <inheritdoc cref="EraseProgress.GatherAsync"/>
    public static Task<EraseReport> GatherEraseAsync(
        this ILoomReplica replica,
        long erased,
        long began,
        CancellationToken token
    ) => EraseProgress.GatherAsync(((LoomStore)replica).Replica, erased, began, token);

    /// <summary>
    /// Returns the names of the users that may write a whole range, apart from those with the role root.
    /// </summary>
    public static string[] WritersOf(this ILoomReplica store, KeyRange range)
    {
        Store.State.AuthState auth = ((LoomStore)store).Replica.Machine.Current.Auth.State;
        return [.. from user in auth.Users where !user.IsRoot && user.RangesIn(auth).MayWrite(range) select user.Name];
    }

    /// <summary>Returns whether data is being imported from etcd into the replica of an open store.</summary>
    public static bool IsImporting(this ILoomReplica store) =>
        store is LoomStore own && own.Replica.Machine.Current.Import is not null;

    /// <summary>
    /// Opens a session in which the remote client of a known user numbers its writes, so that a retry is applied only
    /// once. Returns the session's id. The session is charged to that user, or to <paramref name="address"/> while
    /// users are not enabled.
    /// </summary>
    public static async ValueTask<long> OpenSessionAsync(
        this ILoomReplica store,
        ReadOnlyMemory<byte> secret,
        string address = ""
    )
    {
        string? user = await store.Auth.RequireUserAsync(CancellationToken.None).ConfigureAwait(false);
        string account = user is null ? $"address {address}" : $"user {user}";
        return await ((LoomStore)store).Replica.ClientSessions.OpenAsync(secret, account).ConfigureAwait(false);
    }

    /// <summary>
    /// Does the same as <see cref="ILoomAuth.RequireUserAsync"/>, except that a replica without a state admits every
    /// caller. Its status must be able to tell an operator what it waits for (rule S4).
    /// </summary>
    public static async ValueTask<string?> AdmitToStatusAsync(this ILoomReplica store, CancellationToken token)
    {
        try
        {
            return await store.Auth.RequireUserAsync(token).ConfigureAwait(false);
        }
        catch (LoomException unknown) when (unknown.Code == LoomErrorCode.NotInitialized)
        {
            return null;
        }
    }

    /// <summary>
    /// Waits until this replica has applied a revision. A caller that has to wait is authenticated first, because the
    /// number of waiters is limited.
    /// </summary>
    public static async ValueTask ReachAsync(this ILoomReplica store, Revision revision, CancellationToken token)
    {
        StoreReplica replica = ((LoomStore)store).Replica;
        if (replica.Machine.Revision < revision.Number)
        {
            await store.Auth.RequireUserAsync(token).ConfigureAwait(false);
            await replica.WaitAsync(ReadConsistency.AtLeast(revision), token).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="IRaftNode.Lineage"/>
    public static Raft.Model.Lineage Lineage(this ILoomReplica store) =>
        store is LoomStore own ? own.Replica.Lineage : Raft.Model.Lineage.Empty;

    /// <inheritdoc cref="StoreReplica.Subscriptions"/>
    public static IReadOnlyList<SubscriptionReport> Subscriptions(this ILoomReplica store) =>
        store is LoomStore own ? own.Replica.Subscriptions() : [];

    /// <inheritdoc cref="StoreReplica.Load"/>
    public static LoadReport RecentLoad(this ILoomReplica store) => store is LoomStore own ? own.Replica.Load : default;

    /// <inheritdoc cref="StoreReplica.Inspector"/>
    public static MemberInspector? Inspector(this ILoomReplica store) =>
        (store as LoomStore)?.Replica.Inspector as MemberInspector;

    /// <summary>
    /// Returns the temporary folder of an open observer, whose path also tags its meters. Returns null for a member.
    /// </summary>
    public static string? ObserverFolder(this ILoomReplica store) =>
        store is LoomStore { Replica: { Scratch: not null } replica } ? replica.Options.DataDirectory : null;

    /// <inheritdoc cref="IRaftNode.LeaveAsync"/>
    public static Task LeaveAsync(this ILoomReplica store) =>
        store is LoomStore own ? own.Replica.LeaveAsync() : Task.CompletedTask;

    /// <inheritdoc cref="LoomStore.ConfirmAsync"/>
    public static async ValueTask ConfirmAsync(this ILoomStore store, CancellationToken cancellationToken)
    {
        if (store is LoomStore own)
        {
            await own.ConfirmAsync(cancellationToken).ConfigureAwait(false);
        }
        else
        {
            await store.ReadBarrierAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns whether authentication is enabled, after a read barrier. Every start asks this, so it takes no read
    /// lease.
    /// </summary>
    public static async ValueTask<bool> HasUsersAsync(this ILoomReplica store, CancellationToken cancellationToken)
    {
        if (store is not LoomStore own)
        {
            return (await store.Auth.GetStatusAsync(cancellationToken).ConfigureAwait(false)).IsEnabled;
        }

        await own.ConfirmAsync(cancellationToken).ConfigureAwait(false);
        return own.Replica.Machine.Serving.Auth.State.IsEnabled;
    }
}
