using System.Globalization;
using System.Text;
using Loom.Raft.DataDirectory;
using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Reads and writes the file <c>records/erased</c>, which holds as text the revision up to which this replica has
/// erased its files (rule S11). If the file is missing or damaged, the only cost is that the replica erases once more.
/// </summary>
internal static class ErasedMark
{
    private const string FileName = "erased";
    private const int MaxBytes = 32;

    public static long Read(string directory)
    {
        string path = Path.Combine(directory, FileName);
        return
            File.Exists(path)
            && new FileInfo(path).Length <= MaxBytes
            && long.TryParse(File.ReadAllText(path), NumberStyles.None, CultureInfo.InvariantCulture, out long revision)
            ? revision
            : 0;
    }

    /// <summary>Replaces the revision in the file, and returns when it is durable.</summary>
    public static void Write(string directory, long revision)
    {
        byte[] text = Encoding.ASCII.GetBytes(revision.ToString(CultureInfo.InvariantCulture));
        SmallFile.Replace(PosixFileSystem.Instance, directory, FileName, text);
    }
}
