using System.Diagnostics;
using Loom.Bench.Cluster;
using Loom.TestSupport;

namespace Loom.Bench.Fleet;

/// <summary>Processes of <c>loom serve --observer</c>, in the datacenters of a cluster by turns.</summary>
internal sealed class ObserverFleet(LoomNodePeer cluster, string root) : IDisposable
{
    private readonly HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

    public List<ChildProcess> Nodes { get; } = [];

    public List<string> Endpoints { get; } = [];

    /// <summary>Starts them all at once. Returns for each the seconds from its start until /readyz succeeds.</summary>
    public Task<double[]> AddAsync(int count, CancellationToken token)
    {
        Directory.CreateDirectory(root);
        return Task.WhenAll(
            FreePorts.Take(count).Select(port => StartAsync($"http://127.0.0.1:{port}", token)).ToArray()
        );
    }

    public void Dispose()
    {
        Nodes.ForEach(node => node.Dispose());
        http.Dispose();
    }

    private async Task<double> StartAsync(string endpoint, CancellationToken token)
    {
        string[] command = NodeProgram.Command(
            NodeBuild.Program,
            [
                "serve",
                "--observer",
                $"--seeds={string.Join(',', cluster.PeerUrls.Take(3))}",
                $"--datacenter={LoomNodePeer.DatacenterOf(Nodes.Count)}",
                $"--data-dir={root}",
                $"--listen-client-urls={endpoint}",
            ]
        );
        long began = Stopwatch.GetTimestamp();
        ChildProcess node = ChildProcess.Of(command);
        Nodes.Add(node);
        Endpoints.Add(endpoint);
        while (!await IsReadyAsync(endpoint, token))
        {
            TimeSpan waited = Stopwatch.GetElapsedTime(began);
            if (!node.IsRunning || waited > TimeSpan.FromMinutes(3))
            {
                throw new InvalidOperationException($"An observer is not ready. Its log ends with\n{node.Tail(10)}");
            }

            // Fifty that are asked often would take the cores from the observers.
            await Task.Delay(TimeSpan.FromMilliseconds(10) + (waited / 50), token);
        }

        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private async Task<bool> IsReadyAsync(string endpoint, CancellationToken token)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"{endpoint}/readyz"), token);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
