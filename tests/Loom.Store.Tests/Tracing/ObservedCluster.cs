using Loom.TestSupport;

namespace Loom.Store.Tests.Tracing;

/// <summary>Three voters in three datacenters and a standby, with real sockets and disks that can be slowed.</summary>
internal sealed class ObservedCluster : IAsyncDisposable
{
    public const string Standby = "east2";

    public static readonly string[] Voters = ["east1", "west1", "south1"];

    private readonly string root = Directory.CreateTempSubdirectory("loom-observed-").FullName;
    private readonly Dictionary<string, LoomStore> stores = [];
    private readonly InitialMember[] members;

    public ObservedCluster()
    {
        int[] ports = FreePorts.Take(4);
        members =
        [
            .. Voters
                .Append(Standby)
                .Select(
                    (name, i) =>
                        new InitialMember(
                            name,
                            name[..^1],
                            name == Standby ? MemberRole.Standby : MemberRole.Voter,
                            [$"http://127.0.0.1:{ports[i]}"]
                        )
                ),
        ];
        Disks = members.ToDictionary(member => member.Name, _ => new SlowDisk());
    }

    /// <summary>What a frame between two datacenters takes, in each direction.</summary>
    public TimeSpan Distance { get; init; }

    public Dictionary<string, SlowDisk> Disks { get; }

    public LoomStore this[string name] => stores[name];

    public string Leader =>
        this[Standby].Status.Configuration.Find(this[Standby].Status.Raft.Leader)?.Name ?? Voters[0];

    public string[] Followers => [.. Voters.Except([Leader])];

    /// <summary>Starts the members that do not run.</summary>
    public async Task StartAsync()
    {
        foreach (InitialMember member in members.Where(member => !stores.ContainsKey(member.Name)))
        {
            stores[member.Name] = await Disks[member.Name]
                .OpenStoreAsync(
                    new LoomOptions
                    {
                        Name = member.Name,
                        DataDirectory = Path.Combine(root, member.Name),
                        InitialCluster = members,
                        ElectionTimeout = TimeSpan.FromSeconds(3),
                        RequestTimeout = TimeSpan.FromSeconds(60),
                        TestPeerDelays = Voters
                            .Select(name => name[..^1])
                            .Where(datacenter => datacenter != member.Datacenter)
                            .ToDictionary(datacenter => datacenter, _ => Distance),
                    }
                );
        }
    }

    public async Task StopAsync(params string[] names)
    {
        await Task.WhenAll(names.Select(name => stores[name].DisposeAsync().AsTask()));
        Array.ForEach(names, name => stores.Remove(name));
    }

    public async Task<WriteReport> WriteAsync(string name)
    {
        using WriteRecorder recorder = this[name].Diagnostics.RecordWrites();
        try
        {
            await this[name].PutAsync("key"u8.ToArray(), "value"u8.ToArray());
        }
        catch (LoomException)
        {
            // The report says so, and the test tries again.
            await Task.Delay(100);
        }

        return (await recorder.GetReportsAsync()).SingleOrDefault() ?? new WriteReport { Failure = "not formed" };
    }

    /// <summary>Every member has the write, and all its figures are there.</summary>
    public static bool IsWhole(WriteReport report) =>
        report.Members.Count == 4
        && report.Members.All(member => member is { DurableAfter: not null, Network: not null });

    public async ValueTask DisposeAsync()
    {
        foreach (SlowDisk disk in Disks.Values)
        {
            disk.Milliseconds = 0;
        }

        await StopAsync([.. stores.Keys]);
        Directory.Delete(root, recursive: true);
    }
}
