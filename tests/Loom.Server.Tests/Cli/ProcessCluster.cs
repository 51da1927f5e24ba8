using System.Globalization;
using Grpc.Net.Client;
using Loom.Server.Tests.Hosting;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Processes of a cluster to be, each with the options with which it is restored and served.</summary>
internal sealed class ProcessCluster : IDisposable
{
    private readonly string root;
    private readonly SortedDictionary<string, string> moved = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, string> endpoints = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ServeProcess> processes = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, GrpcChannel> channels = new(StringComparer.Ordinal);

    public ProcessCluster(string root, string[] members)
    {
        this.root = root;
        int[] ports = FreePorts.Take(2 * members.Length);
        List = string.Join(
            ',',
            members.Select((m, i) => string.Create(CultureInfo.InvariantCulture, $"{m}=http://127.0.0.1:{ports[i]}"))
        );
        Names = [.. members.Select(m => m.Split('@')[0])];
        for (int i = 0; i < members.Length; i++)
        {
            endpoints[Names[i]] = string.Create(
                CultureInfo.InvariantCulture,
                $"http://127.0.0.1:{ports[members.Length + i]}"
            );
        }
    }

    /// <summary>As <c>--initial-cluster</c> takes it.</summary>
    public string List { get; }

    public string[] Names { get; }

    public string DirectoryOf(string name) => moved.GetValueOrDefault(name) ?? Path.Combine(root, "data-" + name);

    /// <summary>From its next start on, a member has another data directory.</summary>
    public void Move(string name, string directory) => moved[name] = directory;

    /// <summary>host:port for clients.</summary>
    public string Endpoint(string name) => endpoints[name]["http://".Length..];

    public Task<CommandRun> RestoreAsync(string file, string name, params string[] more) =>
        CommandRun.OfAsync(["restore", file, .. Options(name), .. more]);

    public void Serve(string name, params string[] more) =>
        processes[name] = new ServeProcess(root, [.. Options(name), "--listen-client-urls", endpoints[name], .. more]);

    public async Task KillAsync(string name, string signal = "KILL")
    {
        processes.Remove(name, out ServeProcess? process);
        using (process)
        {
            process!.Signal(signal);
            await process.WaitForExitAsync(TimeSpan.FromSeconds(60));
        }
    }

    public Task WaitUntilReadyAsync() =>
        Task.WhenAll(processes.Values.Select(process => process.WaitUntilReadyAsync()));

    public string Said(string name) => processes[name].Error;

    public async Task WaitUntilSaidAsync(string name, string text)
    {
        for (int tries = 0; !Said(name).Contains(text, StringComparison.Ordinal); tries++)
        {
            Assert.That(tries, Is.LessThan(1_200), $"{name} has not said '{text}': {Said(name)}");
            await Task.Delay(50);
        }
    }

    public GrpcChannel Channel(string name)
    {
        if (!channels.TryGetValue(name, out GrpcChannel? channel))
        {
            channels.Add(name, channel = GrpcChannel.ForAddress(endpoints[name]));
        }

        return channel;
    }

    public void Dispose()
    {
        foreach (GrpcChannel channel in channels.Values)
        {
            channel.Dispose();
        }

        foreach (ServeProcess process in processes.Values)
        {
            process.Dispose();
        }
    }

    private string[] Options(string name) =>
        [
            "--name",
            name,
            "--data-dir",
            DirectoryOf(name),
            "--initial-cluster",
            List,
            "--initial-cluster-token",
            "restored",
        ];
}
