using Loom.Core.Commands;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.TestSupport;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// Finds the golden logs of a feature level. Its folder has only those whose results are new. It inherits the others from
/// the levels before it.
/// </summary>
internal static class GoldenFolders
{
    public static string Root => Path.Combine(TestRun.Repository, "tests", "Loom.Store.Tests", "Golden");

    public static string Latest => Of(FeatureLevel.Latest);

    /// <summary>The paths of the logs that pin the latest level, by their names.</summary>
    public static SortedDictionary<string, string> InForce()
    {
        SortedDictionary<string, string> paths = new(StringComparer.Ordinal);
        foreach (
            string folder in Enumerable
                .Range(FeatureLevel.First, FeatureLevel.Latest)
                .Select(Of)
                .Where(Directory.Exists)
        )
        {
            foreach (string path in Directory.EnumerateFiles(folder, "*.txt"))
            {
                paths[Path.GetFileNameWithoutExtension(path)] = path;
            }
        }

        return paths;
    }

    /// <summary>Replays a log with each command at the latest level. Returns the first line that differs, or null.</summary>
    public static string? DifferenceAtLatestLevel(string path)
    {
        using GoldenLog log = new();
        foreach (GoldenEntry entry in File.ReadLines(path).Select(GoldenEntry.Parse))
        {
            log.Time = entry.ClusterTime;
            string result = log.Apply(AtLatestLevel(entry.Payload));
            if (result != entry.Result)
            {
                return $"line {log.Entries.Count} has {entry.Result}, and this build gives {result}";
            }
        }

        return null;
    }

    private static string Of(int level) => Path.Combine(Root, $"level-{level}");

    private static byte[] AtLatestLevel(byte[] payload)
    {
        try
        {
            return CommandWriter.Encode(CommandReader.Decode(payload) with { Level = FeatureLevel.Latest });
        }
        catch (CommandFormatException)
        {
            // Bytes that are no command have no level.
            return payload;
        }
    }
}
