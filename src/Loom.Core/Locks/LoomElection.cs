using Loom.Store.Locks;

namespace Loom;

/// <summary>
/// An election: a lock whose holder publishes a value, which every client can read and follow. It uses the same queue
/// as etcd's elections: <c>etcdctl elect NAME</c>, v3election and this type exclude each other. All that is said of
/// <see cref="LoomLock"/> holds.
/// </summary>
public sealed class LoomElection
{
    private readonly Campaign candidacy;

    /// <summary>The election of a name.</summary>
    /// <param name="store">The store; its member needs not to lead the cluster.</param>
    /// <param name="name">The claims' keys begin with it and a <c>/</c>.</param>
    /// <param name="options">Copied.</param>
    public LoomElection(ILoomStore store, string name, LoomLockOptions? options = null) =>
        candidacy = new Campaign(store, name, options);

    /// <summary>Its name.</summary>
    public string Name => candidacy.Name;

    /// <summary>
    /// Waits until this candidate leads; <paramref name="value"/> is what it says (<see cref="LockHandle.SetValueAsync"/>
    /// changes it). Cancelling leaves no candidate behind. Dispose of the hold to resign.
    /// </summary>
    /// <exception cref="LoomException">NoQuorum and the like, after tries for about two seconds; LockWaitAborted.</exception>
    public async Task<LockHandle> CampaignAsync(
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default
    ) => (await candidacy.RunAsync(value, CancellationToken.None, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Reads who leads, and the value that it has published. The read is linearizable by default.</summary>
    /// <returns>The leader, or null if no candidate is running.</returns>
    public Task<ElectionLeader?> GetLeaderAsync(
        ReadConsistency? consistency = null,
        CancellationToken cancellationToken = default
    ) => candidacy.Line.FirstAsync(consistency, cancellationToken).AsTask();

    /// <summary>
    /// The leader and its value, now and after each change. Nothing is sent while there is no leader.
    /// </summary>
    public IAsyncEnumerable<ElectionLeader> ObserveAsync(CancellationToken cancellationToken = default) =>
        candidacy.Line.ObserveAsync(cancellationToken);
}
