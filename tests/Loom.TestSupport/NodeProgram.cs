using System.Diagnostics;

namespace Loom.TestSupport;

/// <summary>
/// What tests start as <c>loom</c>: the ordinary build beside them. With LOOM_APP=DIRECTORY (an absolute
/// path) it is the program in that directory, which <c>dotnet publish</c> has made.
/// </summary>
internal static class NodeProgram
{
    /// <summary>A file of its own, from LOOM_APP; null: none is given.</summary>
    public static string? Published { get; } =
        Environment.GetEnvironmentVariable("LOOM_APP") is { Length: > 0 } directory
            ? Path.Combine(directory, "loom")
            : null;

    public static string Today { get; } = Published ?? Path.Combine(AppContext.BaseDirectory, "loom.dll");

    /// <summary>The words that start it.</summary>
    public static string[] Command(string program, params IEnumerable<string> arguments) =>
        program.EndsWith(".dll", StringComparison.Ordinal)
            ? ["dotnet", program, .. arguments]
            : [program, .. arguments];

    /// <summary>Starts one <c>loom serve</c> with just these flags. For members of a cluster, see <see cref="ProcessCluster"/>.</summary>
    /// <param name="directory">Its working directory.</param>
    /// <param name="flags">The words after <c>serve</c>.</param>
    /// <param name="environment">More variables.</param>
    /// <param name="openFiles">Its limit of open files.</param>
    /// <param name="ownNetwork">Gives it a network namespace of its own. Needs root.</param>
    public static WatchedProcess Serve(
        string directory,
        string[] flags,
        IReadOnlyDictionary<string, string>? environment = null,
        int? openFiles = null,
        bool ownNetwork = false
    )
    {
        string[] before = ownNetwork ? ["unshare", "--net", .. After("ip link set lo up")] : [];
        WatchedProcess node = new();
        node.Start(StartInfo([.. before, .. Command(Today, ["serve", .. flags])], directory, environment, openFiles));
        return node;
    }

    /// <summary>The command gets no setting of Loom or etcd from the environment of the tests.</summary>
    public static ProcessStartInfo StartInfo(
        string[] command,
        string directory = "",
        IReadOnlyDictionary<string, string>? environment = null,
        int? openFiles = null
    )
    {
        command = openFiles is null ? command : [.. After($"ulimit -n {openFiles}"), .. command];
        ProcessStartInfo start = new(command[0], command[1..]) { WorkingDirectory = directory };
        foreach (string name in start.Environment.Keys.Where(IsSetting).ToArray())
        {
            start.Environment.Remove(name);
        }

        foreach ((string name, string value) in environment ?? new Dictionary<string, string>())
        {
            start.Environment[name] = value;
        }

        return start;
    }

    /// <summary>HOME and XDG_CONFIG_HOME lead to the contexts of the person who runs the tests.</summary>
    private static bool IsSetting(string variable) =>
        variable is "HOME" or "XDG_CONFIG_HOME"
        || variable.StartsWith("LOOM_", StringComparison.Ordinal)
        || variable.StartsWith("ETCD", StringComparison.Ordinal);

    /// <summary>A shell runs this, and then becomes the command that follows.</summary>
    private static string[] After(string preparation) => ["sh", "-c", preparation + "; exec \"$@\"", "sh"];
}
