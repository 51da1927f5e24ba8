using Loom.Raft;
using Loom.TestSupport;

namespace Loom.Store.Tests.Observers;

/// <summary>Three voters in this process, m0 to m2 in dc0 to dc2, and observers of them.</summary>
internal sealed class FedCluster : IAsyncDisposable
{
    private readonly List<LoomStore> observers = [];
    private Events.ThreeMembers members = null!;

    public string Root { get; } = Directory.CreateTempSubdirectory("loom-fed-").FullName;

    public LoomStore this[int member] => members[member];

    public static async Task<FedCluster> StartAsync(Action<LoomOptions>? configure = null)
    {
        FedCluster cluster = new();
        cluster.members = await Events.ThreeMembers.StartAsync(cluster.Root, configure ?? (_ => { }));
        cluster.Members =
        [
            .. cluster[0].Status.Configuration.Members.OrderBy(member => member.Name, StringComparer.Ordinal),
        ];
        return cluster;
    }

    public Member[] Members { get; private set; } = [];

    public Task StopAsync(int member) => members.StopAsync(member);

    public Task StartAsync(int member) => members.StartAsync(member);

    /// <summary>Its only seed is m0. It may have no state yet.</summary>
    public async Task<LoomStore> OpenAsync(string? datacenter, Action<LoomOptions>? configure = null)
    {
        LoomOptions options = new()
        {
            Seeds = Members[0].PeerUrls,
            Datacenter = datacenter,
            DataDirectory = Path.Combine(Root, "observers"),
            RequestTimeout = TimeSpan.FromMinutes(1),
        };
        configure?.Invoke(options);
        LoomStore observer = await LoomStore.OpenAsync(options);
        lock (observers)
        {
            observers.Add(observer);
        }

        return observer;
    }

    /// <summary>An observer that has caught up, and is fed by the member of its datacenter.</summary>
    public async Task<LoomStore> ObserveAsync(int home)
    {
        LoomStore observer = await OpenAsync($"dc{home}");
        await UntilFedByAsync(observer, home);
        await RetryAsync(async () => await observer.ReadBarrierAsync());
        return observer;
    }

    public Task UntilFedByAsync(LoomStore observer, int member) =>
        Wait.UntilAsync(
            () => observer.Status.Raft is { Role: ReplicaRole.Observer } raft && raft.Source == Members[member].Id,
            () => $"{observer.Status.Raft}"
        );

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

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(observers.Select(observer => observer.DisposeAsync().AsTask()));
        await members.DisposeAsync();
        Directory.Delete(Root, recursive: true);
    }
}
