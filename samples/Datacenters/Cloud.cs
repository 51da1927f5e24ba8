using System.Collections.Concurrent;

namespace Loom.Samples;

/// <summary>
/// Plays the cloud provider that the workers call. No installation ends before the story says so. So the datacenter dies
/// in the middle of its jobs, on a fast machine as on a slow one.
/// </summary>
internal sealed class Cloud : IAsyncDisposable
{
    private readonly TaskCompletionSource installed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WebApplication app;

    public Cloud()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        app = builder.Build();
        app.Urls.Add(Url);
        app.MapPost("/tasks", RunAsync);
    }

    public string Url { get; } = Server.FreeUrl();

    /// <summary>Each node that has come to its installation, with the datacenter that asked for it last.</summary>
    public ConcurrentDictionary<Node, string> Installing { get; } = [];

    /// <summary>The calls that came after <see cref="FinishInstallations"/>.</summary>
    public ConcurrentQueue<NodeTask> LaterCalls { get; } = [];

    public Task StartAsync() => app.StartAsync();

    public void FinishInstallations() => installed.SetResult();

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private async Task RunAsync(NodeTask task, CancellationToken ct)
    {
        if (installed.Task.IsCompleted)
        {
            LaterCalls.Enqueue(task);
        }
        else if (task.Step == "install")
        {
            Installing[task.Node] = task.Datacenter;
            await installed.Task.WaitAsync(ct);
        }
    }
}
