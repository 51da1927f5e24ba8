using System.Text.RegularExpressions;
using Loom.Scenarios.Processes;
using Loom.TestSupport;

namespace Loom.Scenarios.Histories;

/// <summary>Members as processes at fixed addresses, and what an operator does to them. The fleet lives in the test.</summary>
internal sealed class Site(ProcessCluster cluster) : IAsyncDisposable
{
    private readonly List<ILoomStore> fleet = [];
    private int clusters;

    public ProcessCluster Cluster => cluster;

    public string Observers => Path.Combine(cluster.Root, "observers");

    public static async Task<Site> OneAsync() => new(await Clusters.OneAsync([]));

    public static async Task<Site> ThreeAsync() => new(await Clusters.ThreeAsync());

    public static string Cli(params string[] words) => Run(words, mayFail: false);

    public static string Try(params string[] words) => Run(words, mayFail: true);

    /// <summary>Repeats a call while it fails for a reason that may pass. The call must be safe to apply twice.</summary>
    public static async Task<T> UntilServedAsync<T>(Func<ValueTask<T>> call)
    {
        T result = default!;
        _ = await Wait.UntilAsync(
            async () =>
            {
                try
                {
                    result = await call();
                    return "";
                }
                catch (LoomException failure) when (failure.MayRetryIfIdempotent)
                {
                    return failure.Message;
                }
            },
            failure => failure.Length == 0
        );
        return result;
    }

    public static Task<T> UntilServedAsync<T>(Func<Task<T>> call) => UntilServedAsync(() => new ValueTask<T>(call()));

    public static Task<Revision> PutAsync(ILoomStore store, string key, string value = "1") =>
        UntilServedAsync(() => store.PutAsync(key, value));

    /// <summary>The keys that a linearizable read finds, in their order.</summary>
    public static async Task<string[]> KeysAsync(ILoomStore store, string prefix) =>
        [
            .. (await UntilServedAsync(() => store.RangeAsync(KeyRange.Prefix(prefix)))).KeyValues.Select(pair =>
                System.Text.Encoding.UTF8.GetString(pair.Key.Span)
            ),
        ];

    public void Configure(LoomOptions options) =>
        (options.Seeds, options.ClusterToken, options.DataDirectory, options.RequestTimeout) = (
            [.. cluster.Members.Select(member => member.PeerUrl)],
            ProcessCluster.Token,
            Observers,
            Wait.Timeout
        );

    public void Configure(LoomClientOptions options) =>
        (options.Endpoints, options.RequestTimeout) = (
            [.. cluster.Members.Select(member => member.Endpoint)],
            Wait.Timeout
        );

    public async Task<LoomStore> ObserveAsync(string? datacenter = null)
    {
        LoomOptions options = new() { Datacenter = datacenter };
        Configure(options);
        return await ServingAsync(await LoomStore.OpenAsync(options));
    }

    public Task<LoomClient> ConnectAsync(Action<LoomClientOptions>? change = null)
    {
        LoomClientOptions options = new();
        Configure(options);
        change?.Invoke(options);
        return ServingAsync(new LoomClient(options));
    }

    public async Task<ILoomStore> JoinAsync(bool isObserver) =>
        isObserver ? await ObserveAsync() : await ConnectAsync();

    /// <summary>Returns the file.</summary>
    public string Save()
    {
        string file = Path.Combine(cluster.Root, $"{Guid.NewGuid():N}.backup");
        Cli("backup", "save", file, "--endpoints", cluster.Members[0].Endpoint, "--timeout", "60s");
        return file;
    }

    /// <summary>A new cluster with another token takes the addresses. The old directories stay.</summary>
    public void Restore(string backup, params string[] flags)
    {
        // Without flags, the new cluster replaces that of the backup.
        if (flags.Length == 0)
        {
            flags =
            [
                "--replaces",
                Regex
                    .Match(
                        Cli("backup", "restore", backup, "--data-dir", backup + ".none", "--dry-run"),
                        "(?<=--replaces )[0-9a-f]+"
                    )
                    .Value,
            ];
        }

        NewDirectories($"token-{++clusters}");
        foreach (MemberProcess member in cluster.Members)
        {
            Cli(["backup", "restore", backup, .. cluster.FlagsOf(member)[..^2], .. member.Options, .. flags]);
        }
    }

    /// <summary>Ends the members, and gives each an empty directory for its next start.</summary>
    public void NewDirectories(string token = ProcessCluster.Token)
    {
        cluster.KillAll();
        foreach (MemberProcess member in cluster.Members)
        {
            member.DataDirectory = Path.Combine(cluster.Root, $"{member.Name}-{Guid.NewGuid():N}");
            member.Options = ["--initial-cluster-token", token];
        }
    }

    /// <summary>A signal takes effect later, so it waits until each thread of each member has stopped.</summary>
    public Task FreezeAsync()
    {
        cluster.Members.ToList().ForEach(member => member.Pause());
        return Wait.UntilAsync(() =>
            cluster.Members.SelectMany(member => Directory.GetDirectories($"/proc/{member.Id}/task")).All(IsStopped)
        );

        static bool IsStopped(string thread)
        {
            try
            {
                return File.ReadAllText($"{thread}/stat").Contains(") T ", StringComparison.Ordinal);
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    /// <summary>Ends the members, and copies their disks. The result puts those copies in place.</summary>
    public Action CopyDisks()
    {
        cluster.KillAll();
        List<(MemberProcess member, IReadOnlyList<string> Options, string Copy)> copies = cluster
            .Members.Select(member => (member, member.Options, Copy: $"{member.DataDirectory}-{Guid.NewGuid():N}"))
            .ToList();
        copies.ForEach(one => Interop.Run("cp", ["-a", "--sparse=always", one.member.DataDirectory, one.Copy]));
        return () =>
        {
            cluster.KillAll();
            copies.ForEach(one => (one.member.DataDirectory, one.member.Options) = (one.Copy, one.Options));
        };
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(fleet.Select(store => store.DisposeAsync().AsTask()));
        cluster.Dispose();
    }

    private static string Run(string[] words, bool mayFail) =>
        Interop.Run("env", NodeProgram.Command(NodeProgram.Today, words), mayFail: mayFail);

    private async Task<T> ServingAsync<T>(T store)
        where T : ILoomStore
    {
        fleet.Add(store);
        _ = await UntilServedAsync(() => store.ReadBarrierAsync());
        return store;
    }
}
