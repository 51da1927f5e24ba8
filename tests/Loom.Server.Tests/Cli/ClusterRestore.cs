using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

internal static class ClusterRestore
{
    /// <summary>Runs <c>loom backup restore</c> with the flags that the member is later served with.</summary>
    public static Task<CommandRun> RestoreAsync(
        this ProcessCluster cluster,
        string file,
        string name,
        params string[] more
    ) => CommandRun.OfAsync(["backup", "restore", file, .. cluster.FlagsOf(cluster[name]), .. more]);
}
