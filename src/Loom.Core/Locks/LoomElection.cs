using Loom.Core.Locks;

namespace Loom;

/// <summary>
/// An election is a lock whose holder publishes a value, which every client can read and follow. It uses the same queue
/// as etcd's elections, so <c>etcdctl elect NAME</c>, v3election and this type exclude each other. All that is said of
/// <see cref="LoomLock"/> holds here too.
/// </summary>
public sealed class LoomElection
{
    private readonly Campaign candidacy;

    /// <summary>Creates the election with this name. It reads and writes nothing.</summary>
    /// <param name="store">The store. Its member need not be the leader of the cluster.</param>
    /// <param name="name">The name of the election. The keys of its candidates start with this name and a
    /// <c>/</c>.</param>
    /// <param name="options">The options, which are copied, or null for the defaults.</param>
    public LoomElection(ILoomStore store, string name, LoomLockOptions? options = null) =>
        candidacy = new Campaign(store, name, options);

    /// <summary>The name of the election.</summary>
    public string Name => candidacy.Name;

    /// <summary>
    /// Waits until this candidate is the leader. It publishes <paramref name="value"/>, which
    /// <see cref="LockHandle.SetValueAsync"/> can change later. Cancelling leaves no candidate behind. Dispose of the
    /// handle to resign.
    /// </summary>
    /// <exception cref="LoomException">NoQuorum or another transient error, after retries for about two seconds.
    /// LockWaitAborted, if the place in the queue was lost three times.</exception>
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
    /// Streams the leader and its value, now and after each change. Nothing is sent while there is no leader.
    /// </summary>
    public IAsyncEnumerable<ElectionLeader> ObserveAsync(CancellationToken cancellationToken = default) =>
        candidacy.Line.ObserveAsync(cancellationToken);
}
