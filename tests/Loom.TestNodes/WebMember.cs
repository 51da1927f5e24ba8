using System.Net;
using Grpc.Net.Client;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.TestNodes;

/// <summary>A real web application with a public port and a client endpoint. A test adds its services and routes.</summary>
internal sealed class WebMember : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly int[] ports = FreePorts.Take(2);
    private readonly HttpClient http = new() { Timeout = Timeout };
    private readonly List<GrpcChannel> channels = [];
    private WebApplication? app;

    /// <param name="settings">Key=value, beside and above the usual ones. In a value, {port} is the client port.</param>
    public WebMember(params string[] settings)
    {
        string[] all =
        [
            "hostBuilder:reloadConfigOnChange=false",
            $"Kestrel:Endpoints:Web:Url={Web}",
            $"Kestrel:Endpoints:Loom:Url={Client}",
            $"Loom:DataDirectory={Path.Combine(Folder, "data")}",
            "Loom:RequestTimeout=60s",
            .. settings.Select(setting => setting.Replace("{port}", $"{ports[1]}", StringComparison.Ordinal)),
        ];
        Builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = all, ContentRootPath = Folder });
        Builder.Logging.ClearProviders().SetMinimumLevel(LogLevel.Warning).AddProvider(new Lines(Log));

        // Far beyond the timeout of a test: a stop that waits for this fails.
        Builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromMinutes(10));
        Builder.Services.PostConfigureAll<LoomOptions>(options =>
            options.SingleMember = options is { InitialCluster.Count: 0, Seeds.Count: 0 }
        );
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("loom-web-").FullName;

    public WebApplicationBuilder Builder { get; }

    public LinesLogger Log { get; } = new();

    public WebApplication App
    {
        get => app ??= Builder.Build();
        set => app = value;
    }

    public ILoomReplica Store => App.Services.GetRequiredService<ILoomReplica>();

    public string Web => $"http://127.0.0.1:{ports[0]}";

    public string Client => $"http://{ClientAddress}";

    public string ClientAddress => $"127.0.0.1:{ports[1]}";

    public LoomBuilder AddLoom() => Builder.Services.AddLoom(Builder.Configuration.GetSection("Loom"));

    public GrpcChannel Channel(string url)
    {
        channels.Add(GrpcChannel.ForAddress(url));
        return channels[^1];
    }

    /// <summary>What a command of <c>loom</c> prints. It must succeed.</summary>
    public async Task<string> LoomAsync(params string[] arguments)
    {
        CommandRun run = await CommandRun.OfAsync([.. arguments, "--endpoints", Client, "--timeout", "60s"]);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run.Output;
    }

    /// <summary>A GET, or with a body a POST.</summary>
    public async Task<(HttpStatusCode Status, string Text)> AskAsync(
        string url,
        string? body = null,
        params (string Name, string Value)[] headers
    )
    {
        using HttpRequestMessage request = new(body is null ? HttpMethod.Get : HttpMethod.Post, url);
        request.Content = body is null ? null : new StringContent(body);
        foreach ((string name, string value) in headers)
        {
            request.Headers.Add(name, value);
        }

        using HttpResponseMessage response = await http.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public async ValueTask DisposeAsync()
    {
        http.Dispose();
        channels.ForEach(channel => channel.Dispose());
        if (app is not null)
        {
            if (app.Lifetime.ApplicationStarted.IsCancellationRequested)
            {
                await app.StopAsync().WaitAsync(Timeout);
            }

            await app.DisposeAsync();
        }

        Directory.Delete(Folder, recursive: true);
    }

    private sealed class Lines(LinesLogger log) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void Dispose() { }
    }
}
