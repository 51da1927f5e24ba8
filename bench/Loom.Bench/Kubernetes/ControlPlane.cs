using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using Loom.Bench.Cluster;
using Loom.Scenarios.Kubernetes;

namespace Loom.Bench.Kubernetes;

/// <summary>Seconds since the start of an API server's process.</summary>
/// <param name="Ready">To the first success of /readyz.</param>
/// <param name="Cached">Until it is ready and also has all ConfigMaps in its cache.</param>
/// <param name="StoreCpu">What the members have spent by then.</param>
internal sealed record ApiServerStart(double Ready, double Cached, double StoreCpu);

/// <summary>One kube-apiserver on three members of a store.</summary>
internal sealed class ControlPlane : IDisposable
{
    public const int ValueBytes = 1024;
    public const int Clients = 32;

    private const string ConfigMaps = "/api/v1/namespaces/default/configmaps";

    private readonly KubeSetup setup;
    private readonly HttpClient http;
    private ChildProcess? server;

    public ControlPlane(EtcdApiPeer store, string directory)
    {
        Store = store;
        setup = new KubeSetup(directory, Ports.Free(1)[0]);
        http = setup.NewClient();
    }

    public EtcdApiPeer Store { get; }

    private double StoreCpu => Store.Nodes.Sum(node => node.CpuSeconds());

    public async Task<ApiServerStart> StartAsync(CancellationToken token)
    {
        double cpu = StoreCpu;
        Stopwatch clock = Stopwatch.StartNew();
        server = ChildProcess.Start(UnpackedProgram.Find("kube-apiserver"), setup.Flags(Store.Endpoints), setup["log"]);
        await UntilServedAsync("/readyz", token);
        double ready = clock.Elapsed.TotalSeconds;

        // The API server refuses a list with a selector until its cache is filled.
        await UntilServedAsync(ConfigMaps + "?resourceVersion=0&labelSelector=absent", token);
        ApiServerStart start = new(ready, clock.Elapsed.TotalSeconds, StoreCpu - cpu);
        await UntilServedAsync("/api/v1/namespaces/default", token);
        return start;
    }

    /// <returns>Seconds: of the clock, and of the members' CPU.</returns>
    public async Task<(double Elapsed, double StoreCpu)> CreateAsync(IEnumerable<int> numbers, CancellationToken token)
    {
        double cpu = StoreCpu;
        Stopwatch clock = Stopwatch.StartNew();
        await Parallel.ForEachAsync(
            numbers,
            new ParallelOptions { MaxDegreeOfParallelism = Clients, CancellationToken = token },
            async (number, stop) =>
            {
                using StringContent item = new(
                    $$"""{"metadata": {"name": "item-{{number}}"}, "data": {"value": "{{RandomNumberGenerator.GetHexString(ValueBytes)}}"} }""",
                    new MediaTypeHeaderValue("application/json")
                );
                using HttpResponseMessage response = await http.PostAsync(
                    new Uri(ConfigMaps, UriKind.Relative),
                    item,
                    stop
                );
                response.EnsureSuccessStatusCode();
            }
        );
        return (clock.Elapsed.TotalSeconds, StoreCpu - cpu);
    }

    public void Kill()
    {
        server?.Dispose();
        server = null;
    }

    public void Dispose()
    {
        Kill();
        http.Dispose();
    }

    private async Task UntilServedAsync(string path, CancellationToken token)
    {
        for (Stopwatch waited = Stopwatch.StartNew(); !await IsServedAsync(path, token); await Task.Delay(25, token))
        {
            if (server!.HasExited || waited.Elapsed > TimeSpan.FromMinutes(3))
            {
                string log = string.Join('\n', File.ReadLines(setup["log"]).TakeLast(10));
                throw new InvalidOperationException(
                    $"{Store.Name}: the API server does not serve {path}; its log ends with\n{log}"
                );
            }
        }
    }

    private async Task<bool> IsServedAsync(string path, CancellationToken token)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative), token);
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
