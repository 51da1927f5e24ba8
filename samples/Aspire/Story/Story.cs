// Runs the AppHost twice with Aspire's real orchestrator, and prints what the servers respond.
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

string[] servers = ["shop1", "shop2", "shop3"];
string cluster = string.Join(',', servers.Select(name => $"{name}=http://127.0.0.1:{FreePorts.Take()}"));
DirectoryInfo data = Directory.CreateTempSubdirectory("loom-sample-");
using CancellationTokenSource limit = new(TimeSpan.FromMinutes(5));
CancellationToken ct = limit.Token;
try
{
    await using (DistributedApplication app = await StartAsync())
    {
        await SendAsync(app, HttpMethod.Post, "shop1");
        await SendAsync(app, HttpMethod.Get, "shop2");
        await StopAsync(app, "shop1");
        await SendAsync(app, HttpMethod.Post, "shop2");
        await SendAsync(app, HttpMethod.Get, "shop3");
    }

    Console.WriteLine("The AppHost has stopped.");
    await using (DistributedApplication app = await StartAsync())
    {
        await SendAsync(app, HttpMethod.Get, "shop1");
    }
}
finally
{
    data.Delete(recursive: true);
}

async Task<DistributedApplication> StartAsync()
{
    IDistributedApplicationTestingBuilder builder =
        await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(
            [$"--Data={data.FullName}", $"--Cluster={cluster}"],
            ct
        );

    // The logs of Aspire and of the servers go to standard error, so that standard output has only the results.
    builder.Services.AddLogging(logging =>
        logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace)
    );
    DistributedApplication app = await builder.BuildAsync(ct);
    await app.StartAsync(ct);
    foreach (string server in servers)
    {
        await app.ResourceNotifications.WaitForResourceHealthyAsync(server, ct);
    }

    Console.WriteLine("The AppHost has started, and all three servers are healthy.");
    return app;
}

async Task StopAsync(DistributedApplication app, string server)
{
    await app.ResourceCommands.ExecuteCommandAsync(server, KnownResourceCommands.StopCommand, ct);
    await app.ResourceNotifications.WaitForResourceAsync(server, KnownResourceStates.TerminalStates, ct);
    Console.WriteLine($"{server} has stopped.");
}

async Task SendAsync(DistributedApplication app, HttpMethod method, string server)
{
    // A client from CreateHttpClient retries a slow request, which could count one visit twice.
    using HttpClient client = new() { BaseAddress = app.GetEndpoint(server, "http") };
    using HttpRequestMessage request = new(method, "/visits");
    using HttpResponseMessage response = await client.SendAsync(request, ct);
    response.EnsureSuccessStatusCode();
    Console.WriteLine($"{method} /visits on {server}: {await response.Content.ReadAsStringAsync(ct)}");
}
