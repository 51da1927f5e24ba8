using Loom.AspNetCore.Etcd.Translation;

namespace Loom.AspNetCore.Health;

/// <summary>
/// The checks behind /health, /livez, /readyz and gRPC's health service. Each gives null when well, else the reason.
/// </summary>
internal sealed class HealthProbe(ILoomReplica store, IHostApplicationLifetime lifetime)
{
    /// <summary>Load balancers ask every second or two and want a response, not etcd's 7 s of timeout.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);
    private volatile bool stopping;

    /// <summary>Set when the node is asked to stop: load balancers should move on before the port closes.</summary>
    public bool Stopping
    {
        get => stopping || lifetime.ApplicationStopping.IsCancellationRequested;
        set => stopping = value;
    }

    /// <summary>False while a host waits for another process to release its data directory. It lives, and is not ready.</summary>
    public bool IsOpen => Status is not null;

    /// <inheritdoc cref="Readiness.Refusal"/>
    public string? Refusal => Readiness.Refusal(store, Stopping);

    /// <summary>
    /// Why no new client can connect. It is no part of <see cref="Refusal"/>: a client that is connected should stay.
    /// </summary>
    public Func<string?> PortFault { get; set; } = static () => null;

    public string? Failure => Status?.Raft.Failure;

    public bool HasLeader => Status?.Raft.ExpectsLeader == true;

    public bool IsLearner => Status?.Raft.Role == ReplicaRole.Learner;

    private LoomStatus? Status
    {
        get
        {
            try
            {
                return store.Status;
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.Stopped)
            {
                return null;
            }
        }
    }

    /// <summary>
    /// An active alarm that makes calls of clients fail here, in etcd's words; null: none.
    /// <paramref name="isExcluded"/>: which ones the caller does not care about.
    /// </summary>
    public string? Alarm(Func<string, bool> isExcluded)
    {
        if (Status is not { } status)
        {
            return null;
        }

        // A low disk is told where it makes puts fail, not on every member.
        return AlarmTranslation
            .All([.. status.Alarms.Where(alarm => alarm.Kind != AlarmKind.LowDisk)])
            .Select(alarm => AlarmTranslation.Name(alarm.Alarm))
            .Concat(
                status.LowDiskReason is null ? [] : [AlarmTranslation.Name(Loom.Client.Protos.Etcd.AlarmType.Nospace)]
            )
            .FirstOrDefault(name => !isExcluded(name));
    }

    /// <summary>This member failed, or the cluster's replicas differ.</summary>
    public string? DataCorruption() =>
        Failure
        ?? (Status?.Alarms.Any(alarm => alarm.Kind == AlarmKind.Corrupt) == true ? "alarm activated: CORRUPT" : null);

    /// <summary>
    /// Whether this member lives. One that waits for a state, or whose own is known to be wrong, does: it gets another
    /// one, and a restart would not hasten that.
    /// </summary>
    public string? SerializableRead() =>
        Failure ?? (Status?.Raft.Role == ReplicaRole.Stopped ? "the store is stopped" : null);

    /// <summary>Whether a local read is served, now.</summary>
    public string? LocalRead() => SerializableRead() ?? Readiness.ReadRefusal(store);

    public ValueTask<string?> LinearizableReadAsync(CancellationToken cancellationToken) =>
        LinearizableReadAsync(ReadTimeout, cancellationToken);

    /// <summary>Whether this member is ready, and passes a read barrier in time.</summary>
    public async ValueTask<string?> LinearizableReadAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (Refusal is { } refusal)
        {
            return refusal;
        }

        using CancellationTokenSource deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            await store.ConfirmAsync(deadline.Token);
            return null;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return exception.Message;
        }
        catch (OperationCanceledException)
        {
            return Status?.Raft is { IsObserver: true, Problem: { } problem }
                ? problem
                : Refusal ?? $"this member could not confirm within {timeout.TotalSeconds} s that it is current";
        }
    }
}
