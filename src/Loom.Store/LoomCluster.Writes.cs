namespace Loom.Store;

// Where the time of writes went.
public sealed partial class LoomCluster
{
    /// <summary>
    /// Records the writes that the calling code makes on this member, until the result is disposed of. That includes the
    /// methods that it awaits and the tasks that it starts. The writes do not wait for their reports.
    /// The stores of Loom.Testing record nothing.
    /// </summary>
    /// <example>
    /// <code>
    /// using WriteRecorder recorder = store.Cluster.RecordWrites();
    /// await store.PutAsync(key, value);
    /// WriteReport report = (await recorder.ReportsAsync()).Single();
    /// </code>
    /// </example>
    public WriteRecorder RecordWrites()
    {
        access.ThrowIfClosed();
        return new WriteRecorder(access.Replica.Observer?.Recordings);
    }

    /// <summary>
    /// The slowest writes of all members, the slowest first. Each member keeps its five slowest writes of each minute for
    /// an hour, in memory. The call needs no quorum, and waits at most three seconds for a member.
    /// When users are enabled, only root gets the keys.
    /// </summary>
    /// <param name="count">How many writes at most: 1 to 100.</param>
    /// <param name="within">How far to look back: more than zero, and at most the default of one hour.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">AuthenticationRequired, InvalidToken, StateAwaited.</exception>
    public async Task<SlowWrites> SlowestWritesAsync(
        int count = 10,
        TimeSpan? within = null,
        CancellationToken cancellationToken = default
    )
    {
        TimeSpan period = within ?? SlowWrites.MaxAge;
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, SlowWrites.MaxCount);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(period, TimeSpan.Zero, nameof(within));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(period, SlowWrites.MaxAge, nameof(within));
        await access.WaitAsync(ReadConsistency.Local, cancellationToken).ConfigureAwait(false);
        access.RequireUser();
        bool showsKeys = IsRoot();
        return access.Replica.Observer is { } observer
            ? await observer.Slowest.GatherAsync(count, period, showsKeys, cancellationToken).ConfigureAwait(false)
            : new SlowWrites([], []);
    }

    private bool IsRoot()
    {
        try
        {
            access.RequireRoot();
            return true;
        }
        catch (LoomException refused) when (refused.Code == LoomErrorCode.PermissionDenied)
        {
            return false;
        }
    }
}
