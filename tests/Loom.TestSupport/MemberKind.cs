namespace Loom.TestSupport;

/// <summary>
/// Tells an <see cref="InProcessCluster{TMember}"/> what a member is: how to start one, when it is ready, and how to
/// stop it. A kind may keep state that outlives a restart, so each cluster needs its own instance.
/// </summary>
/// <typeparam name="TMember">A running member, such as a <see cref="LoomStore"/> or a web application.</typeparam>
internal abstract class MemberKind<TMember>
    where TMember : class
{
    /// <summary>Starts a member. It must not wait for a quorum, because the other members may start later.</summary>
    public abstract Task<TMember> StartAsync(ClusterLayout layout, string name);

    /// <summary>Waits until a test can use the member.</summary>
    public abstract Task WaitUntilReadyAsync(TMember member);

    /// <summary>Stops the member, and releases its ports and its data directory.</summary>
    public abstract ValueTask StopAsync(TMember member);

    /// <summary>Returns whether the member leads. A kind overrides it if its tests look for the leader.</summary>
    public virtual bool IsLeader(TMember member) =>
        throw new NotSupportedException($"{GetType().Name} cannot tell whether a member leads.");

    /// <summary>Starts a cluster with members of this kind, and waits until all of them are ready.</summary>
    public async Task<InProcessCluster<TMember>> StartClusterAsync(ClusterLayout layout)
    {
        InProcessCluster<TMember> cluster = new(layout, this);
        try
        {
            await cluster.StartAllAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }
}
