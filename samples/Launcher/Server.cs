using System.Reflection;
using Loom.TestSupport;

namespace LoomSamples;

/// <summary>One server of a sample. It keeps its ports and its data directory when it is started again.</summary>
/// <param name="name">The name of the server, and of its datacenter.</param>
public sealed class Server(string name)
{
    /// <summary>The name of the server, and of its datacenter.</summary>
    public string Name { get; } = name;

    /// <summary>Where the application answers, without a slash at the end.</summary>
    public string Url { get; } = FreeUrl();

    /// <summary>Where a server that calls <c>MapLoom</c> answers <c>loom</c>.</summary>
    public string LoomUrl { get; } = FreeUrl();

    /// <summary>The assembly that the server runs from its next start on. Default: this program.</summary>
    public string Program { get; set; } = Assembly.GetEntryAssembly()!.Location;

    internal string PeerUrl { get; } = FreeUrl();

    internal Child? Process { get; set; }

    /// <summary>An address on this machine where no program listens.</summary>
    public static string FreeUrl() => $"http://127.0.0.1:{FreePorts.Take()}";

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public void Kill() => Process?.Kill();

    /// <summary>Sends SIGTERM, as a deployment does, and waits until the process has ended.</summary>
    public Task StopAsync() => Process?.StopAsync() ?? Task.CompletedTask;

    /// <summary>The name.</summary>
    public override string ToString() => Name;
}
