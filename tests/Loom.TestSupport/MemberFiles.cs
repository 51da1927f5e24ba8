using System.Security.Cryptography;

namespace Loom.TestSupport;

/// <summary>The files of a data directory.</summary>
internal static class MemberFiles
{
    /// <summary>Names, times and contents: two descriptions differ if anything was changed in between.</summary>
    public static List<string> Describe(string directory) =>
        [
            .. Directory
                .EnumerateFileSystemEntries(directory, "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal)
                .Select(path =>
                    $"{path} {File.GetLastWriteTimeUtc(path):O} {(File.Exists(path) ? Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))) : "")}"
                ),
        ];

    /// <summary>
    /// Copies a directory, also while a member runs in it. The log comes last: a checkpoint or a synced end that is
    /// ahead of it would be damage (L4, L9).
    /// </summary>
    public static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (
            string path in Directory
                .EnumerateFiles(from)
                .OrderBy(file => Path.GetFileName(file).Contains(".log", StringComparison.Ordinal))
        )
        {
            if (Path.GetFileName(path) == "lock")
            {
                File.WriteAllBytes(Path.Combine(to, "lock"), []);
                continue;
            }

            using FileStream source = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using FileStream copy = File.Create(Path.Combine(to, Path.GetFileName(path)));
            source.CopyTo(copy);
        }

        foreach (
            string path in Directory.EnumerateDirectories(from).OrderBy(folder => Path.GetFileName(folder) == "raft")
        )
        {
            Copy(path, Path.Combine(to, Path.GetFileName(path)));
        }
    }
}
