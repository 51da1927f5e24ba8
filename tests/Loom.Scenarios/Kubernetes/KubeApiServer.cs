using System.Net;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Kubernetes;

/// <summary>What the API server said. The status is 0 if the call got no response.</summary>
internal sealed record KubeResponse(HttpStatusCode Status, string Text)
{
    public bool IsSuccess => (int)Status is >= 200 and < 300;

    /// <summary>The test fails unless the call succeeded.</summary>
    public JsonNode Json
    {
        get
        {
            Assert.That(IsSuccess, ToString());
            return JsonNode.Parse(Text)!;
        }
    }

    public override string ToString() => $"{(int)Status} {Text}";
}

/// <summary>A real kube-apiserver on Loom or on etcd, and the calls of its administrator. Only for <see cref="Tier.Full"/>.</summary>
internal sealed class KubeApiServer : IDisposable
{
    public const string ConfigMaps = "/api/v1/namespaces/default/configmaps";

    private readonly string program = Programs.Require("kube-apiserver");
    private readonly string directory = Directory.CreateTempSubdirectory("loom-kubernetes-").FullName;
    private readonly WatchedProcess controllers = new();
    private readonly HttpClient http;

    private KubeApiServer()
    {
        Setup = new KubeSetup(directory, FreePorts.Take());
        http = Setup.NewClient();
    }

    public KubeSetup Setup { get; }

    public WatchedProcess Process { get; } = new();

    /// <summary>Returns when it is ready, and the namespace <c>default</c> exists.</summary>
    /// <param name="endpoints">The store's members, as URLs or as host:port.</param>
    /// <param name="flags">More flags of kube-apiserver.</param>
    public static async Task<KubeApiServer> StartAsync(IEnumerable<string> endpoints, params string[] flags)
    {
        KubeApiServer server = new();
        try
        {
            await server.RestartAsync(endpoints, flags);
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public static JsonObject ConfigMap(string name, string value = "") =>
        new()
        {
            ["metadata"] = new JsonObject { ["name"] = name },
            ["data"] = new JsonObject { ["value"] = value },
        };

    /// <summary>Kills it if it runs, and starts it at the same address. The store may be another one.</summary>
    public async Task RestartAsync(IEnumerable<string> endpoints, params string[] flags)
    {
        Process.Kill();
        Process.Start(program, [.. Setup.Flags(endpoints), .. flags]);
        await UntilAsync("/readyz", response => response.IsSuccess);
        await UntilAsync("/api/v1/namespaces/default", response => response.IsSuccess);
    }

    /// <summary>Starts kube-controller-manager with these controllers, such as <c>garbagecollector</c>. It does not wait.</summary>
    public void StartControllers(params string[] names) =>
        controllers.Start(
            Programs.Require("kube-controller-manager"),
            "--kubeconfig=" + Setup.Kubeconfig,
            "--controllers=" + string.Join(',', names),
            "--secure-port=0",
            // A leader that cannot renew its lease in ten seconds exits, and a loaded machine may stall for that long.
            "--leader-elect=false"
        );

    /// <summary>Runs kubectl, and returns what it printed.</summary>
    public string Kubectl(string[] arguments, string? input = null, bool mayFail = false) =>
        Interop.Run(
            Programs.Require("kubectl"),
            ["--kubeconfig", Setup.Kubeconfig, "--cache-dir", Setup["cache"], .. arguments],
            input,
            mayFail
        );

    public Task<KubeResponse> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    public Task<KubeResponse> CreateAsync(string collection, JsonNode item) =>
        SendAsync(HttpMethod.Post, collection, item);

    /// <summary>The status is Conflict unless the item has the newest resource version.</summary>
    public Task<KubeResponse> UpdateAsync(string collection, JsonNode item) =>
        SendAsync(HttpMethod.Put, $"{collection}/{item.Name()}", item);

    public Task<KubeResponse> DeleteAsync(string path) => SendAsync(HttpMethod.Delete, path);

    public async Task<KubeResponse> SendAsync(HttpMethod method, string path, JsonNode? body = null)
    {
        using HttpRequestMessage request = new(method, path);
        if (body is not null)
        {
            request.Content = new StringContent(
                body.ToJsonString(),
                Encoding.UTF8,
                new MediaTypeHeaderValue("application/json")
            );
        }

        try
        {
            using HttpResponseMessage response = await http.SendAsync(request);
            return new KubeResponse(response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            return new KubeResponse(0, exception.Message);
        }
    }

    /// <summary>Gets a path, and repeats that while it fails.</summary>
    public async Task<JsonNode> ReadAsync(string path) => (await UntilAsync(path, response => response.IsSuccess)).Json;

    /// <summary>Creates an item, and repeats that while it fails. An earlier try may have created it.</summary>
    public async Task<JsonNode> EnsureAsync(string collection, JsonNode item)
    {
        KubeResponse created = await Wait.UntilAsync(
            () => CreateAsync(collection, item),
            response => response.IsSuccess || response.Status == HttpStatusCode.Conflict
        );
        return created.IsSuccess ? created.Json : await ReadAsync($"{collection}/{item.Name()}");
    }

    /// <summary>Deletes an item, and repeats that while it fails.</summary>
    public Task RemoveAsync(string path) =>
        Wait.UntilAsync(
            () => DeleteAsync(path),
            response => response.IsSuccess || response.Status == HttpStatusCode.NotFound
        );

    /// <summary>Gets a path until the response is good. The test fails at once if the API server has ended.</summary>
    public Task<KubeResponse> UntilAsync(string path, Func<KubeResponse, bool> isGood) =>
        Wait.UntilAsync(
            () =>
            {
                Assert.That(Process.IsRunning, () => "kube-apiserver has ended:\n" + Process.Tail());
                return GetAsync(path);
            },
            isGood,
            last => $"{path}: {last}\n{Process.Tail(20)}\n{controllers.Tail(20)}"
        );

    /// <summary>The events after a resource version, each with <c>type</c> and <c>object</c>, until the server ends the watch.</summary>
    public async IAsyncEnumerable<JsonNode> WatchAsync(
        string collection,
        long resourceVersion,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        using HttpResponseMessage response = await http.GetAsync(
            new Uri($"{collection}?watch=true&resourceVersion={resourceVersion}", UriKind.Relative),
            HttpCompletionOption.ResponseHeadersRead,
            cancellationToken
        );
        if (response.StatusCode == HttpStatusCode.TooManyRequests)
        {
            // The API server is rebuilding its cache.
            yield break;
        }

        using StreamReader reader = new(
            await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancellationToken)
        );
        while (await reader.ReadLineAsync(cancellationToken) is { } line)
        {
            yield return JsonNode.Parse(line)!;
        }
    }

    public void Dispose()
    {
        controllers.Dispose();
        Process.Dispose();
        http.Dispose();
        Directory.Delete(directory, recursive: true);
    }
}
