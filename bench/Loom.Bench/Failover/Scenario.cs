using Loom.Bench.Cluster;

namespace Loom.Bench.Failover;

/// <summary>A fault that strikes one datacenter.</summary>
/// <param name="Name">For the command line.</param>
/// <param name="Title">For the table.</param>
/// <param name="Strike">Gets the cluster and the datacenter. It may go on until the token fires.</param>
internal sealed record Scenario(string Name, string Title, Func<LabProcesses, int, CancellationToken, Task> Strike)
{
    private static readonly Wan.Links Lan = new([1, 1, 1]);

    public static IReadOnlyList<Scenario> All { get; } =
    [
        new("cut", "the leader's datacenter is cut off", Cut),
        new("freeze", "the leader's datacenter freezes", Freeze),
        new("lan-cut", "round trips of 1 ms, the leader is cut off", Cut) { Links = Lan },
        new("lan-kill", "round trips of 1 ms, `kill -9` of the leader", Kill) { Links = Lan },
        new("leases", "read leases, the leader's datacenter is cut off", Cut) { HasReadLeases = true },
        new("other", "another datacenter is cut off", Cut) { StrikesLeader = false },
        new("other-leases", "read leases, another datacenter is cut off", Cut)
        {
            StrikesLeader = false,
            HasReadLeases = true,
        },
        new("fleet", "callers on observers and clients too, the leader's datacenter freezes", Freeze)
        {
            HasFleet = true,
        },
        new("client", "a client's own server leads, and freezes", Freeze) { HasFleet = true, CallsStruck = true },
        new("deaf", "no packet reaches the leader's datacenter", Deafen) { Lasts = TimeSpan.FromSeconds(8) },
        new("lossy", "the leader's datacenter loses a third of its packets", MakeLossy)
        {
            Lasts = TimeSpan.FromSeconds(10),
        },
        new("bridge", "the leader reaches only one follower", Bridge)
        {
            Lasts = TimeSpan.FromSeconds(8),
            StrikesLink = true,
        },
        new("rough", "20 minutes of 1 % loss, jitter, busy cores, and a pause of 200 ms each minute", RoughenAsync)
        {
            Lasts = TimeSpan.FromMinutes(20),
            StrikesLink = true,
            IsOnce = true,
        },
        new("idle", "no fault, and no caller", static (_, _, _) => Task.CompletedTask)
        {
            Lasts = TimeSpan.FromMinutes(1),
            StrikesLink = true,
            IsOnce = true,
            IsIdle = true,
        },
    ];

    public Wan.Links Links { get; init; } = new([20, 40, 80]);

    public bool StrikesLeader { get; init; } = true;

    /// <summary>No datacenter is lost, so the callers in all three count.</summary>
    public bool StrikesLink { get; init; }

    public bool HasReadLeases { get; init; }

    /// <summary>Each datacenter also has an observer, and a <c>LoomClient</c> that prefers it.</summary>
    public bool HasFleet { get; init; }

    /// <summary>The only caller is the client that prefers the datacenter which is struck.</summary>
    public bool CallsStruck { get; init; }

    /// <summary>How long the callers go on. Null: until writes have succeeded again for a second.</summary>
    public TimeSpan? Lasts { get; init; }

    public bool IsOnce { get; init; }

    public bool IsIdle { get; init; }

    public bool Suits(Contender store) => store.IsLoom || !(HasReadLeases || HasFleet || Name == "rough");

    /// <summary>Freezes only the datacenter's member. Its observer and its client live on.</summary>
    public static Task FreezeMember(LabProcesses cluster, int site, CancellationToken token)
    {
        cluster.In(site).First().Pause();
        return Task.CompletedTask;
    }

    private static Task Cut(LabProcesses cluster, int site, CancellationToken token) => Lose(site, 100);

    private static Task MakeLossy(LabProcesses cluster, int site, CancellationToken token) => Lose(site, 100 / 3.0);

    private static Task Lose(int site, double percent)
    {
        Laboratory.Lose(site, null, percent);
        Laboratory.Lose(null, site, percent);
        return Task.CompletedTask;
    }

    private static Task Deafen(LabProcesses cluster, int site, CancellationToken token)
    {
        Laboratory.Lose(null, site, 100);
        return Task.CompletedTask;
    }

    private static Task Bridge(LabProcesses cluster, int site, CancellationToken token)
    {
        Laboratory.Lose(site, (site + 1) % 3, 100);
        Laboratory.Lose((site + 1) % 3, site, 100);
        return Task.CompletedTask;
    }

    private static Task Freeze(LabProcesses cluster, int site, CancellationToken token) =>
        Each(cluster, site, one => one.Pause());

    private static Task Kill(LabProcesses cluster, int site, CancellationToken token) =>
        Each(cluster, site, one => one.Kill());

    private static Task Each(LabProcesses cluster, int site, Action<ChildProcess> act)
    {
        cluster.In(site).ToList().ForEach(act);
        return Task.CompletedTask;
    }

    private static async Task RoughenAsync(LabProcesses cluster, int site, CancellationToken token)
    {
        Laboratory.Connect(new Wan.Links([20, 40, 80]), jitter: 0.25);
        Laboratory.Lose(null, null, 1);
        ChildProcess[] spinners =
        [
            .. Enumerable
                .Range(0, Environment.ProcessorCount)
                .Select(_ => ChildProcess.Of("sh", "-c", "while :; do :; done")),
        ];
        using PeriodicTimer minutes = new(TimeSpan.FromMinutes(1));
        try
        {
            for (; await minutes.WaitForNextTickAsync(token); site = (site + 1) % 3)
            {
                await Each(cluster, site, one => one.Pause());
                await Task.Delay(200, CancellationToken.None);
                await Each(cluster, site, one => one.Resume());
            }
        }
        finally
        {
            Array.ForEach(spinners, spinner => spinner.Dispose());
        }
    }
}
