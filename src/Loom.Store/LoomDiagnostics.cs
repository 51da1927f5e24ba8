using Loom.Store.Access;

namespace Loom.Administration;

/// <summary>Implements <see cref="ILoomDiagnostics"/> for one caller.</summary>
internal sealed class LoomDiagnostics(CallerAccess access) : ILoomDiagnostics
{
    public async Task<IReadOnlyList<LoomEvent>> GetEventsAsync(
        DateTimeOffset since,
        CancellationToken cancellationToken = default
    )
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        access.ThrowIfClosed();
        if (!access.Trusts)
        {
            await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        }

        return access.Replica.Events is { } events
            ? await events.Cluster.GatherAsync(since, cancellationToken).ConfigureAwait(false)
            : [];
    }

    public IAsyncEnumerable<AuditRecord> ReadAuditAsync(
        AuditQuery? query = null,
        CancellationToken cancellationToken = default
    ) => CallerAudit.ReadAsync(access, query ?? new AuditQuery(), cancellationToken);

    public async Task<SlowWrites> GetSlowestWritesAsync(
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
            : new SlowWrites { Writes = [], Problems = [] };
    }

    void ILoomDiagnostics.OnlyLoomImplementsThis() { }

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
