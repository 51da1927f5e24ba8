using System.Text;
using Loom.Raft.DataDirectory;
using Loom.Raft.Platform;

namespace Loom.Store.Backups;

/// <summary>Where a member keeps its archive.</summary>
/// <param name="Place">The full path of the folder, or the location of the storage.</param>
/// <param name="KeyFile">The full path of the key file, or "" if the archive is not encrypted.</param>
internal sealed record ArchiveNote(string Place, string KeyFile);

/// <summary>
/// What a data directory remembers about backups, as lines of text in its folder <c>notes</c>. On the day of a disaster,
/// <c>loom recover</c> gets only the directory, and none of the member's settings (rule B6).
/// </summary>
internal sealed class BackupNotes(string dataDirectory)
{
    private const string ArchiveName = "archive";
    private const string CopiesName = "copies";
    private const string GivenUpName = "given-up";
    private const int MaxBytes = 64 << 10;

    private readonly string folder = Path.Combine(dataDirectory, "notes");

    /// <summary>Returns the archive that the member had last, or null if it never had one.</summary>
    public ArchiveNote? ReadArchive() =>
        Read(ArchiveName) is [var place, .. var rest] ? new ArchiveNote(place, rest.FirstOrDefault("")) : null;

    public void WriteArchive(ArchiveNote note) => Write(ArchiveName, [note.Place, note.KeyFile]);

    /// <summary>
    /// Returns the files and directories on this machine from which this directory was restored or recovered. They hold
    /// its values too, so an erase names them.
    /// </summary>
    public string[] ReadCopies() => Read(CopiesName);

    public void WriteCopies(IEnumerable<string> paths) => Write(CopiesName, paths.Select(Path.GetFullPath));

    /// <summary>Returns whether this directory was restored without the last writes of that cluster on purpose.</summary>
    public bool HasGivenUp(ulong cluster) => Read(GivenUpName).Contains($"{cluster:x}");

    public void WriteGivenUp(IEnumerable<ulong> clusters) => Write(GivenUpName, clusters.Select(id => $"{id:x}"));

    private string[] Read(string name) =>
        SmallFile.Read(PosixFileSystem.ReadOnly, Path.Combine(folder, name), MaxBytes) is { } bytes
            ? Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            : [];

    private void Write(string name, IEnumerable<string> lines)
    {
        string[] wanted = [.. lines.Where(line => line.Length > 0)];
        if (Read(name).SequenceEqual(wanted))
        {
            return;
        }

        if (!Directory.Exists(folder))
        {
            Posix.CreatePrivateDirectory(folder);
            Posix.FlushDirectory(dataDirectory);
        }

        byte[] text = Encoding.UTF8.GetBytes(string.Concat(wanted.Select(line => line + "\n")));
        SmallFile.Replace(PosixFileSystem.Instance, folder, name, text);
    }
}
