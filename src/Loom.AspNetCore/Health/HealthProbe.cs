namespace Loom.AspNetCore.Health;

/// <summary>
/// The checks behind /health, /livez, /readyz and gRPC's health service. Each check returns null if all is well, and
/// otherwise the reason why not.
/// </summary>
internal sealed class HealthProbe(ILoomReplica store, IHostApplicationLifetime lifetime)
{
    private volatile bool stopping;

    /// <summary>True once the node is asked to stop, so that load balancers move on before the port closes.</summary>
    public bool Stopping
    {
        get => stopping || lifetime.ApplicationStopping.IsCancellationRequested;
        set => stopping = value;
    }

    /// <summary>
    /// Whether the store is open. It is not while a host loads it, or waits for another process to release the data
    /// directory. The member is then alive, but not ready.
    /// </summary>
    public bool IsOpen => store.WhyNotOpen() is null;

    /// <summary>Why a client should prefer another server if it has one, or null.</summary>
    public string? Refusal => Readiness.Refusal(store, Stopping) ?? Readiness.OwnStall(store.Status.Raft);

    public ReadinessProbe Ready { get; } = new(store);

    /// <summary>
    /// A function that returns why the client port can take no new connection, or null if it can. It is not part of
    /// <see cref="Refusal"/>, because a client that is connected should stay.
    /// </summary>
    public Func<string?> PortFault { get; set; } = static () => null;

    public string? Failure => Status?.Raft.Failure;

    public bool HasLeader => Status?.Raft.ExpectsLeader == true;

    public bool IsLearner => Status?.Raft.Role == ReplicaRole.Learner;

    private LoomStatus? Status => IsOpen ? store.Status : null;

    /// <summary>
    /// Returns the name of an active alarm that makes calls of clients fail here, or null if there is none. Alarms
    /// for which <paramref name="isExcluded"/> returns true are ignored.
    /// </summary>
    public string? Alarm(Func<string, bool> isExcluded)
    {
        if (Status is not { } status)
        {
            return null;
        }

        // A low disk is reported only where it makes puts fail, and not on every member.
        return status
            .Alarms.Where(alarm => alarm.Kind is AlarmKind.NoSpace or AlarmKind.Corrupt)
            .Select(alarm => alarm.Kind == AlarmKind.Corrupt ? "CORRUPT" : "NOSPACE")
            .Concat(status.LowDiskReason is null ? [] : ["NOSPACE"])
            .FirstOrDefault(name => !isExcluded(name));
    }

    /// <summary>
    /// Returns the reason if this member has failed or the cluster's replicas differ, and otherwise null.
    /// </summary>
    public string? DataCorruption() =>
        Failure
        ?? (Status?.Alarms.Any(alarm => alarm.Kind == AlarmKind.Corrupt) == true ? "alarm activated: CORRUPT" : null);

    /// <summary>
    /// The liveness check: returns the reason if this member has failed or stopped, and otherwise null. A member that
    /// waits for a state, or whose own state is known to be wrong, counts as alive. It gets another state, and a
    /// restart would not speed that up.
    /// </summary>
    public string? SerializableRead() =>
        Failure ?? (Status?.Raft.Role == ReplicaRole.Stopped ? "the store is stopped" : null);

    /// <summary>Returns why a local read would fail now, or null if it would be served.</summary>
    public string? LocalRead() => SerializableRead() ?? Readiness.ReadRefusal(store);

    /// <inheritdoc cref="ReadinessProbe.RefusalAsync"/>
    public Task<string?> RefusalAsync(CancellationToken cancellationToken) =>
        Ready.RefusalAsync(Stopping, cancellationToken);
}
