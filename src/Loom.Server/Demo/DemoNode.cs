using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Loom.Client.Calls;

namespace Loom.Server.Demo;

/// <summary>
/// One <c>loom serve</c> process of the demo. It ends when its standard input closes, so it never outlives the demo,
/// however the demo ends.
/// </summary>
internal sealed class DemoNode(
    string name,
    string datacenter,
    bool standby,
    int clientPort,
    int peerPort,
    string directory
) : IDisposable
{
    private const int LastLines = 20;
    private readonly Queue<string> output = new();
    private readonly Lock gate = new();

    // This only ever holds a process that was started. Pollers read it while the user's keys and the script start and
    // kill processes.
    private Process? process;
    private bool isSilent;

    public string Name => name;

    public string Datacenter => datacenter;

    public bool IsStandby => standby;

    public string Endpoint => $"http://127.0.0.1:{clientPort}";

    /// <summary>A client that calls this node, and no other. Its calls wait while the node is down.</summary>
    public LoomClient Client { get; } =
        new(
            new LoomClientOptions
            {
                Endpoints = [$"127.0.0.1:{clientPort}"],
                FollowMembers = false,
                RequestTimeout = TimeSpan.FromSeconds(30),
            }
        );

    public string PeerUrl => $"http://127.0.0.1:{peerPort}";

    /// <summary>This member's entry in <c>--initial-cluster</c>.</summary>
    public string ClusterEntry => $"{name}@{datacenter}{(standby ? "/standby" : "")}={PeerUrl}";

    public bool IsRunning
    {
        get
        {
            lock (gate)
            {
                return process is { HasExited: false } && !isSilent;
            }
        }
    }

    /// <summary>
    /// Calls an administrative RPC at this node. It is retried until the timeout, so it must be safe to repeat.
    /// </summary>
    /// <exception cref="LoomException">The call has failed.</exception>
    public ValueTask<T> CallAsync<T>(
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> rpc,
        CancellationToken token,
        TimeSpan? timeout = null
    ) => Client.Calls.CallAsync(CallKind.Read, (server, options) => rpc(server.Invoker, options), timeout, token);

    public void Start(string initialCluster, string? peerDelay)
    {
        List<string> arguments =
        [
            "serve",
            "--name",
            name,
            "--datacenter",
            datacenter,
            "--data-dir",
            Path.Combine(directory, name),
            "--listen-client-urls",
            Endpoint,
            "--advertise-client-urls",
            Endpoint,
            "--listen-peer-urls",
            PeerUrl,
            "--initial-advertise-peer-urls",
            PeerUrl,
            "--initial-cluster",
            initialCluster,
            "--initial-cluster-token",
            "loom-demo",
            "--exit-with-stdin",
            "--demo-worker",
        ];
        if (peerDelay is not null)
        {
            arguments.AddRange(["--test-peer-delay", peerDelay]);
        }

        Process next = new() { StartInfo = StartInfo(arguments) };
        next.OutputDataReceived += (_, line) => Remember(line.Data);
        next.ErrorDataReceived += (_, line) => Remember(line.Data);
        lock (gate)
        {
            if (isSilent)
            {
                Kill();
            }

            if (process is { HasExited: false })
            {
                next.Dispose();
                return;
            }

            next.Start();
            process?.Dispose();
            process = next;
        }

        next.BeginOutputReadLine();
        next.BeginErrorReadLine();
    }

    /// <summary>Kills the process as kill -9 does, so that it neither notifies the others nor flushes.</summary>
    public void Kill()
    {
        lock (gate)
        {
            if (process is { HasExited: false } running)
            {
                running.Kill();
                running.WaitForExit(5000);
            }

            isSilent = false;
        }
    }

    /// <summary>
    /// Stops the process for a while, as a long pause of its machine would. A shell sends the signals, so the process
    /// resumes even if the demo is killed meanwhile.
    /// </summary>
    public void Freeze(int seconds)
    {
        lock (gate)
        {
            if (process is { HasExited: false, Id: int id })
            {
                string script = string.Create(
                    CultureInfo.InvariantCulture,
                    $"exec >/dev/null 2>&1; kill -STOP {id}; sleep {seconds}; kill -CONT {id}"
                );
                Process.Start("/bin/sh", ["-c", script]).Dispose();
            }
        }
    }

    /// <summary>
    /// Simulates a power loss: the process does nothing more, and its connections get no reset. The next
    /// <see cref="Start"/> kills it, and must come within the given seconds. Windows cannot stop a process, so there it
    /// is killed at once.
    /// </summary>
    public void Silence(int seconds)
    {
        lock (gate)
        {
            isSilent = true;
            (OperatingSystem.IsWindows() ? Kill : (Action)(() => Freeze(seconds)))();
        }
    }

    /// <summary>Returns the last lines that the process wrote, for an error message.</summary>
    public string LastOutput()
    {
        lock (output)
        {
            return string.Join(Environment.NewLine, output);
        }
    }

    public void Dispose()
    {
        Kill();
        process?.Dispose();
    }

    /// <summary>
    /// Describes how to start this same program again: the published executable, or <c>dotnet loom.dll</c> if it was
    /// started that way.
    /// </summary>
    private static ProcessStartInfo StartInfo(List<string> arguments)
    {
        string self = Environment.ProcessPath ?? "dotnet";
        bool host = Path.GetFileNameWithoutExtension(self) == "dotnet";
        ProcessStartInfo info = new(
            self,
            host ? [Path.Combine(AppContext.BaseDirectory, "loom.dll"), .. arguments] : arguments
        )
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // The nodes get killed, and would leave the runtime's diagnostic sockets behind in /tmp.
        info.Environment["DOTNET_EnableDiagnostics"] = "0";

        // The runtime would compile each method again after 30 calls. Six nodes share this machine for only seconds, so
        // that costs more than it saves. The number is hexadecimal.
        info.Environment["DOTNET_TC_CallCountThreshold"] = "FFFF";
        return info;
    }

    private void Remember(string? line)
    {
        if (line is null)
        {
            return;
        }

        lock (output)
        {
            output.Enqueue(line);
            if (output.Count > LastLines)
            {
                output.Dequeue();
            }
        }
    }
}
