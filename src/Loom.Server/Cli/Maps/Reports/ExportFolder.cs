using System.Text;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>
/// The folder of an export of tables. The script is written last, so an export without it is not whole, even if the
/// process was killed. Disposing an unfinished export deletes its files.
/// </summary>
internal sealed class ExportFolder : IDisposable
{
    public const string ScriptName = "schema.sql";

    private const int BufferBytes = 64 << 10;

    private readonly HashSet<string> files = [];
    private readonly string path;
    private bool isWhole;

    private ExportFolder(string path) => this.path = path;

    /// <summary>Creates the folder, or takes an empty one. The files of two exports must not mix.</summary>
    public static ExportFolder Create(string path)
    {
        if (Directory.CreateDirectory(path).EnumerateFileSystemInfos().Any())
        {
            throw CommandException.Failure(
                $"the folder {path} is not empty",
                "name a new or an empty folder with --to"
            );
        }

        return new(path);
    }

    /// <summary>Creates a file. It replaces one of this export, because a read may start again at another member.</summary>
    public FileStream CreateFile(string name)
    {
        string file = Path.Combine(path, name);
        FileMode mode = files.Contains(file) ? FileMode.Create : FileMode.CreateNew;
        FileStream stream = new(file, mode, FileAccess.Write, FileShare.None, BufferBytes);
        files.Add(file);
        return stream;
    }

    /// <summary>Adds the script, which marks the export as whole.</summary>
    public void Finish(string script)
    {
        const string DraftName = ScriptName + ".partial";
        using (FileStream draft = CreateFile(DraftName))
        {
            draft.Write(Encoding.UTF8.GetBytes(script));
            draft.Flush(flushToDisk: true);
        }

        File.Move(Path.Combine(path, DraftName), Path.Combine(path, ScriptName));
        isWhole = true;
    }

    public void Dispose()
    {
        if (isWhole)
        {
            return;
        }

        foreach (string file in files)
        {
            File.Delete(file);
        }
    }
}
