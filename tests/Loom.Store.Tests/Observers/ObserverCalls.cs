using Loom.Raft;
using Loom.TestSupport;

namespace Loom.Store.Tests.Observers;

/// <summary>Opens observers of a cluster from <see cref="StoreKind.StartThreeAsync"/>. Its member m0 must be running.</summary>
internal static class ObserverCalls
{
    /// <summary>Returns the entry of a member in the configuration that m0 knows.</summary>
    public static Member MemberAt(this InProcessCluster<LoomStore> cluster, int position) =>
        cluster[0].Status.Configuration.Members.Single(member => member.Name == cluster.Names[position]);

    /// <summary>Opens an observer whose only seed is m0. It may have no state yet. It stops with the cluster.</summary>
    public static async Task<LoomStore> OpenObserverAsync(
        this InProcessCluster<LoomStore> cluster,
        string? datacenter,
        Action<LoomOptions>? configure = null
    )
    {
        LoomOptions options = new()
        {
            Seeds = cluster.MemberAt(0).PeerUrls,
            Datacenter = datacenter,
            DataDirectory = cluster.At("observers"),
            RequestTimeout = TimeSpan.FromMinutes(1),
        };
        configure?.Invoke(options);
        return cluster.Add($"observer-{Guid.NewGuid()}", await LoomStore.OpenAsync(options));
    }

    /// <summary>Opens an observer, and waits until the member of its datacenter feeds it and it has caught up.</summary>
    public static async Task<LoomStore> ObserveAsync(this InProcessCluster<LoomStore> cluster, int home)
    {
        LoomStore observer = await cluster.OpenObserverAsync($"dc{home}");
        await cluster.UntilFedByAsync(observer, home);
        await RetryAsync(async () => await observer.ReadBarrierAsync());
        return observer;
    }

    public static Task UntilFedByAsync(this InProcessCluster<LoomStore> cluster, LoomStore observer, int member)
    {
        MemberId source = cluster.MemberAt(member).Id;
        return Wait.UntilAsync(
            () => observer.Status.Raft is { Role: ReplicaRole.Observer } raft && raft.Source == source,
            () => $"{observer.Status.Raft}"
        );
    }

    /// <summary>Repeats a call that a stall of this machine has refused. Such a call was not applied.</summary>
    public static async Task RetryAsync(Func<Task> call)
    {
        for (long end = Environment.TickCount64 + (long)Wait.Timeout.TotalMilliseconds; ; await Task.Delay(20))
        {
            try
            {
                await call();
                return;
            }
            catch (LoomException refusal)
                when (refusal is { Code: LoomErrorCode.NoQuorum, Outcome: WriteOutcome.NotApplied }
                    && Environment.TickCount64 < end
                ) { }
        }
    }
}
