using System.Collections.Concurrent;

namespace LoomSamples;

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
        app.MapPut("/networks/{name}", (string name) => Networks.GetOrAdd(name, $"10.{Networks.Count}.0.0/16"));
        app.MapDelete("/networks/{name}", (string name) => Networks.TryRemove(name, out _));
    }

    /// <summary>This node cannot start.</summary>
    public static Node WithoutCapacity { get; } = new("gpu", 2);

    public string Url { get; } = Server.FreeUrl();

    /// <summary>The subnet of each cluster.</summary>
    public ConcurrentDictionary<string, string> Networks { get; } = [];

    /// <summary>Each node that was created and not deleted, with its subnet.</summary>
    public ConcurrentDictionary<Node, string> Machines { get; } = [];

    /// <summary>Each node that has come to its installation, with the datacenter that asked for it last.</summary>
    public ConcurrentDictionary<Node, string> Installing { get; } = [];

    /// <summary>The calls that came after <see cref="FinishInstallations"/>.</summary>
    public ConcurrentQueue<NodeTask> LaterCalls { get; } = [];

    public Task StartAsync() => app.StartAsync();

    public void FinishInstallations() => installed.SetResult();

    public ValueTask DisposeAsync() => app.DisposeAsync();

    private async Task<IResult> RunAsync(NodeTask task, CancellationToken ct)
    {
        if (task.Step == "create")
        {
            Machines[task.Node] = task.Subnet;
        }
        else if (task.Step == "delete")
        {
            Machines.TryRemove(task.Node, out _);
        }

        if (installed.Task.IsCompleted)
        {
            LaterCalls.Enqueue(task);
        }
        else if (task.Step == "install")
        {
            Installing[task.Node] = task.Datacenter;
            await installed.Task.WaitAsync(ct);
        }

        return task.Node == WithoutCapacity && task.Step == "start" ? Results.Conflict() : Results.Ok();
    }
}
