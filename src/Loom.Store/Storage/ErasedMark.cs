using System.Globalization;
using System.Text;
using Loom.Raft.DataDirectory;
using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// The file <c>records/erased</c>, which holds as text the revision up to which this replica has erased its files (S11).
/// If it is missing or damaged, the replica only erases once more.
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

    /// <summary>Durable on return.</summary>
    public static void Write(string directory, long revision)
    {
        byte[] text = Encoding.ASCII.GetBytes(revision.ToString(CultureInfo.InvariantCulture));
        SmallFile.Replace(PosixFileSystem.Instance, directory, FileName, text);
    }
}
