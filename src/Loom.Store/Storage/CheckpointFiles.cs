using System.Globalization;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>Lists, reads, writes and deletes the checkpoint files of a records directory.</summary>
/// <remarks>
/// <para>A checkpoint is named <c>checkpoint-INDEX</c>, with 20 digits so that the names sort by index. A second
/// checkpoint may be taken at the same index, to free disk space. The first one is then renamed to
/// <c>checkpoint-INDEX.before</c>. A snapshot that was installed, but has not replaced the member's state yet, has the
/// same format under the name <c>installed-INDEX</c>.</para>
/// <para>Each file is written under a temporary name, flushed and renamed, and then the directory is flushed. So a
/// crash leaves either the old files or the complete new one.</para>
/// </remarks>
/// <param name="directory">The path of the records directory.</param>
internal sealed class CheckpointFiles(string directory)
{
    private const string Prefix = "checkpoint-";
    private const string CondemnedName = "condemned";
    private const string InstalledPrefix = "installed-";
    private const string Before = ".before";
    private const string Temporary = ".tmp";

    /// <summary>
    /// For tests: is called before each disk operation, with its name. It may throw to simulate a crash at that point.
    /// </summary>
    internal Action<string>? BeforeStep { get; set; }

    public string Directory => directory;

    /// <summary>Returns the names of the checkpoints, newest first.</summary>
    public List<CheckpointName> List()
    {
        List<CheckpointName> names =
        [
            .. List(Prefix, "").Select(index => new CheckpointName(index)),
            .. List(Prefix, Before).Select(index => new CheckpointName(index, true)),
        ];
        names.Sort();
        return names;
    }

    /// <summary>
    /// Returns the log indexes of the snapshots that were received completely but have not replaced the member's state
    /// yet, newest first.
    /// </summary>
    public List<long> ListInstalled() => List(InstalledPrefix, "");

    public string PathOf(CheckpointName name) => PathOf(Prefix, name.Index) + (name.IsBefore ? Before : "");

    public string PathOfInstalled(long index) => PathOf(InstalledPrefix, index);

    /// <summary>Reads and verifies a checkpoint file.</summary>
    /// <exception cref="CheckpointDamagedException">The file is damaged, or holds the checkpoint of another
    /// index.</exception>
    public CheckpointFile Read(CheckpointName name) => Read(name.Index, PathOf(name));

    /// <inheritdoc cref="Read(CheckpointName)"/>
    public CheckpointFile ReadInstalled(long index) => Read(index, PathOfInstalled(index));

    /// <summary>
    /// Returns the newest checkpoint whose file is intact, or null if there is none or the state is condemned.
    /// </summary>
    public CheckpointFile? FindNewest()
    {
        foreach (CheckpointName name in System.IO.Directory.Exists(directory) && !IsCondemned ? List() : [])
        {
            try
            {
                return Read(name);
            }
            catch (Exception e) when (e is CheckpointDamagedException or IOException && OpenProblem.Of(e) is null)
            {
                // Try the next older file. The damage is reported when the directory is opened.
            }
        }

        return null;
    }

    private CheckpointFile Read(long index, string path)
    {
        Step("read");
        byte[] bytes;
        using (SafeFileHandle file = File.OpenHandle(path, share: FileShare.Read | FileShare.Delete))
        {
            long length = RandomAccess.GetLength(file);
            bytes =
                length <= CheckpointFile.MaxBytes
                    ? new byte[length]
                    : throw new CheckpointDamagedException(path, 0, $"it has {length} bytes");
            for (int got = 0; got < bytes.Length; )
            {
                int read = RandomAccess.Read(file, bytes.AsSpan(got), got);
                got += read > 0 ? read : throw new CheckpointDamagedException(path, got, "it ends early");
            }
        }

        CheckpointFile found = CheckpointFile.Decode(path, bytes);
        return found.Index == index
            ? found
            : throw new CheckpointDamagedException(
                path,
                40,
                $"it holds the checkpoint at entry {found.Index}: a file was put in the place of another"
            );
    }

    /// <summary>Writes a checkpoint file, and returns when it is durable.</summary>
    /// <returns>The new name of an earlier checkpoint at the same index, or null if there was none.</returns>
    /// <exception cref="NoSpaceException">The disk is full. Nothing was changed.</exception>
    public CheckpointName? Write(CheckpointFile checkpoint)
    {
        CheckpointName name = new(checkpoint.Index, false),
            before = new(checkpoint.Index, true);
        bool isSecond = File.Exists(PathOf(name));
        Write(checkpoint, PathOf(name), isSecond ? PathOf(before) : null);
        return isSecond ? before : null;
    }

    /// <summary>
    /// Writes the file of an installed snapshot that is not adopted yet, and returns when it is durable.
    /// </summary>
    public void WriteInstalled(CheckpointFile checkpoint) => Write(checkpoint, PathOfInstalled(checkpoint.Index), null);

    /// <summary>
    /// Renames the file of the snapshot that was received at this log index to a checkpoint, so that the next start
    /// uses it. Returns when the rename is durable.
    /// </summary>
    public void Adopt(long index)
    {
        Step("rename");
        File.Move(PathOfInstalled(index), PathOf(new CheckpointName(index)), overwrite: true);
        Flush();
    }

    /// <summary>
    /// Whether the file <c>condemned</c> exists. It marks a state that differs from the majority's, so no checkpoint in
    /// this directory may be used (rule S5). The file's content does not matter.
    /// </summary>
    public bool IsCondemned => File.Exists(Path.Combine(directory, CondemnedName));

    /// <summary>Marks all checkpoints in the directory as unusable, and returns when the mark is durable.</summary>
    public void Condemn()
    {
        Step("condemn");
        File.Create(Path.Combine(directory, CondemnedName)).Dispose();
        Flush();
    }

    /// <summary>
    /// Removes the mark of <see cref="Condemn"/>. Call it only after every condemned checkpoint is durably deleted.
    /// </summary>
    public void Acquit()
    {
        if (IsCondemned)
        {
            Step("acquit");
            File.Delete(Path.Combine(directory, CondemnedName));
            Flush();
        }
    }

    private void Write(CheckpointFile checkpoint, string path, string? before)
    {
        byte[] bytes = checkpoint.Encode();
        string beside = path + Temporary;
        try
        {
            Step("write");
            using SafeFileHandle file = File.OpenHandle(beside, FileMode.Create, FileAccess.Write);
            RandomAccess.Write(file, bytes, 0);
            Step("flush");
            Posix.FlushData(beside, file);
        }
        catch (IOException e) when (Posix.IsOutOfSpace(e.HResult))
        {
            // Nothing refers to the temporary file yet. Delete it, because other writers need its space more.
            File.Delete(beside);
            throw new NoSpaceException($"Cannot write {beside} ({bytes.Length} bytes): {e.Message}", e);
        }

        if (before is not null)
        {
            Step("step back");
            File.Move(path, before, overwrite: true);
        }

        Step("rename");
        File.Move(beside, path, overwrite: true);
        Flush();
    }

    /// <summary>Makes what was created, renamed or deleted in the directory durable.</summary>
    public void Flush()
    {
        Step("flush directory");
        Posix.FlushDirectory(directory);
    }

    /// <summary>Deletes a checkpoint file. The deletion is durable only after <see cref="Flush"/>.</summary>
    public void Delete(CheckpointName name)
    {
        Step("delete");
        File.Delete(PathOf(name));
    }

    /// <summary>
    /// Deletes the checkpoints that <paramref name="which"/> selects, and every installed snapshot that is not adopted.
    /// Returns when the deletions are durable.
    /// </summary>
    public void DeleteAll(Func<CheckpointName, bool> which)
    {
        foreach (CheckpointName name in List().Where(which))
        {
            Delete(name);
        }

        foreach (long index in ListInstalled())
        {
            Step("delete");
            File.Delete(PathOfInstalled(index));
        }

        Flush();
    }

    /// <summary>Deletes the half-written temporary files that a crash has left.</summary>
    public void DeleteTemporaries()
    {
        foreach (string path in System.IO.Directory.EnumerateFiles(directory, "*-*" + Temporary))
        {
            File.Delete(path);
        }
    }

    private List<long> List(string prefix, string suffix)
    {
        List<long> found = [];
        foreach (string path in System.IO.Directory.EnumerateFiles(directory, prefix + "*" + suffix))
        {
            if (
                long.TryParse(
                    Path.GetFileName(path.AsSpan())[prefix.Length..^suffix.Length],
                    NumberStyles.None,
                    CultureInfo.InvariantCulture,
                    out long index
                )
            )
            {
                found.Add(index);
            }
        }

        found.Sort((a, b) => b.CompareTo(a));
        return found;
    }

    private string PathOf(string prefix, long index) =>
        Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"{prefix}{index:d20}"));

    private void Step(string name) => BeforeStep?.Invoke(name);
}

/// <summary>
/// Identifies a checkpoint by the index of its last log entry. <c>IsBefore</c> is true if a second checkpoint at the
/// same index has followed it. Names sort newest first.
/// </summary>
internal readonly record struct CheckpointName(long Index, bool IsBefore = false) : IComparable<CheckpointName>
{
    public int CompareTo(CheckpointName other) =>
        Index != other.Index ? other.Index.CompareTo(Index) : IsBefore.CompareTo(other.IsBefore);
}
