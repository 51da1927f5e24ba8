using System.Diagnostics;

namespace LoomSamples;

/// <summary>
/// Three servers in three datacenters, as processes on this machine. Disposing kills them and deletes their data.
/// </summary>
public sealed partial class Fleet : IDisposable
{
    private readonly DirectoryInfo directory = Directory.CreateTempSubdirectory("loom-sample-");
    private readonly List<Child> children = [];
    private readonly CancellationToken interrupt;

    internal Fleet(CancellationToken interrupt) => this.interrupt = interrupt;

    /// <summary>The servers east, west and south, whether they run or not.</summary>
    public IReadOnlyList<Server> Servers { get; } = [new("east"), new("west"), new("south")];

    /// <summary>Further configuration for each server that starts, by keys such as <c>Cloud:Url</c>.</summary>
    public Dictionary<string, string> Settings { get; } = [];

    /// <summary>Starts all servers, and waits until they are ready.</summary>
    public async Task StartAsync()
    {
        await Task.WhenAll(Servers.Select(StartAsync));
        Launcher.Say($"Three servers run: {string.Join(", ", Servers.Select(server => $"{server} at {server.Url}"))}.");
    }

    /// <summary>Starts one server on the data that it has, and waits until its <c>/readyz</c> answers with 200.</summary>
    public Task StartAsync(Server server) =>
        StartAsync(
            server,
            new()
            {
                ["Loom:Name"] = server.Name,
                ["Loom:InitialCluster"] = string.Join(',', Servers.Select(each => $"{each}@{each}={each.PeerUrl}")),
                ["Kestrel:Endpoints:Loom:Url"] = server.LoomUrl,
            }
        );

    /// <summary>Starts an observer with a random name and an empty directory, and waits until it is ready.</summary>
    public async Task<Server> StartObserverAsync(string datacenter)
    {
        Server server = new($"web-{Guid.NewGuid().ToString()[..5]}");
        await StartAsync(
            server,
            new()
            {
                ["Loom:Seeds"] = string.Join(',', Servers.Select(each => each.PeerUrl)),
                ["Loom:Datacenter"] = datacenter,
            }
        );
        return server;
    }

    /// <summary>The settings are what appsettings.json would hold on a real server.</summary>
    private async Task StartAsync(Server server, Dictionary<string, string> own)
    {
        own["Loom:DataDirectory"] = DirectoryOf(server);
        own["Kestrel:Endpoints:Http:Url"] = server.Url;
        own["Logging:LogLevel:Microsoft.AspNetCore"] = "Warning";
        string dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        ProcessStartInfo start = new(
            dotnet,
            [server.Program, .. Settings.Concat(own).Select(s => $"--{s.Key}={s.Value}")]
        )
        {
            WorkingDirectory = AppContext.BaseDirectory,
            Environment = { [Launcher.ServerVariable] = "1" },
        };
        server.Process = Run(server.Name, start);
        await SendAsync(HttpMethod.Get, $"{server.Url}/readyz");
    }

    /// <summary>The data directory of a server.</summary>
    public string DirectoryOf(Server server) => Path.Combine(directory.FullName, server.Name);

    /// <summary>Starts another program with one file of configuration, whose path is its last argument.</summary>
    public void Run(string program, string[] arguments, string configuration)
    {
        string name = Path.GetFileName(program);
        string file = Path.Combine(directory.FullName, $"{name}.cfg");
        File.WriteAllText(file, configuration + "\n");
        Run(name, new ProcessStartInfo(program, [.. arguments, file]));
    }

    /// <summary>Kills all processes, and deletes their files.</summary>
    public void Dispose()
    {
        lock (children)
        {
            children.ForEach(child => child.Dispose());
            children.Clear();
        }

        http.Dispose();
        directory.Delete(recursive: true);
    }

    internal string LastOutput()
    {
        lock (children)
        {
            return string.Concat(children.Select(child => $"--- the last lines of {child.Name}\n{child.Output}\n"));
        }
    }

    private Child Run(string name, ProcessStartInfo start)
    {
        lock (children)
        {
            interrupt.ThrowIfCancellationRequested();
            children.Add(new Child(name, start));
            return children[^1];
        }
    }

    private void RequireNoCrash()
    {
        lock (children)
        {
            if (children.Find(child => child.HasCrashed) is { } crashed)
            {
                throw new SampleFailedException(
                    $"The process {crashed.Name} has ended by itself. Its output is above."
                );
            }
        }
    }
}
