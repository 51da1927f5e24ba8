using System.Globalization;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Manages the equally sized files <c>hlog.log.0</c>, <c>hlog.log.1</c> and so on of a record log. It opens them,
/// tracks which need a flush, and deletes the oldest. Any thread may call it.
/// </summary>
/// <param name="path">The path of the files, without the number.</param>
/// <param name="segmentBytes">The size of each file.</param>
/// <param name="errors">Receives the failures that end the store.</param>
internal sealed class RecordFiles(string path, int segmentBytes, RecordErrors errors)
{
    // With more unflushed files than this, the writer flushes the oldest. Only the installation of a snapshot gets that
    // far. If it flushed a gigabyte at its end, that would stall every log on the same disk.
    private const int MostUnflushed = 3;

    private readonly Lock gate = new();
    private readonly Lock flushing = new();
    private readonly Dictionary<int, SafeFileHandle> files = [];
    private readonly SortedSet<int> unflushed = [];
    private bool directoryChanged = true;
    private bool closed;
    private long firstAddress = SegmentsOf(path).Select(segment => segment * (long)segmentBytes).FirstOrDefault();

    /// <summary>The first address of the oldest file that still exists.</summary>
    public long FirstAddress => Volatile.Read(ref firstAddress);

    /// <summary>For tests: is called before each flush, and may throw or block to simulate a bad disk.</summary>
    internal Action? BeforeFlush { get; set; }

    /// <summary>
    /// Returns the numbers of the existing files <c>PATH.0</c>, <c>PATH.1</c> and so on, in ascending order.
    /// </summary>
    public static List<int> SegmentsOf(string path) =>
        [
            .. Directory
                .EnumerateFiles(Path.GetDirectoryName(path)!, Path.GetFileName(path) + ".*")
                .Select(file =>
                    int.TryParse(
                        file.AsSpan(file.LastIndexOf('.') + 1),
                        NumberStyles.None,
                        CultureInfo.InvariantCulture,
                        out int segment
                    )
                        ? segment
                        : -1
                )
                .Where(segment => segment >= 0)
                .Order(),
        ];

    /// <summary>Returns the handle of the file with this number, and creates the file if it does not exist.</summary>
    public SafeFileHandle Open(int segment)
    {
        lock (gate)
        {
            if (!files.TryGetValue(segment, out SafeFileHandle? file))
            {
                file = File.OpenHandle(
                    $"{path}.{segment}",
                    FileMode.OpenOrCreate,
                    FileAccess.ReadWrite,
                    FileShare.ReadWrite | FileShare.Delete
                );
                files.Add(segment, file);
                directoryChanged = true;
            }

            return file;
        }
    }

    /// <summary>
    /// Returns the handle of the file with this number for a read, or null if the file does not exist or the files are
    /// closed.
    /// </summary>
    public SafeFileHandle? Find(int segment)
    {
        lock (gate)
        {
            return files.TryGetValue(segment, out SafeFileHandle? file) ? file
                : closed || (segment + 1L) * segmentBytes <= FirstAddress || !File.Exists($"{path}.{segment}") ? null
                : Open(segment);
        }
    }

    /// <summary>
    /// Returns the name of the record file and the offset in it for an address of the record log, as text for a
    /// message.
    /// </summary>
    public string Describe(long address) => $"{path}.{address / segmentBytes} at offset {address % segmentBytes}";

    /// <summary>
    /// Marks the record file with this number as needing a flush. Call it only after the write has finished. Otherwise
    /// a flush that starts in between would clear the mark, and the written bytes would never be flushed.
    /// </summary>
    public void Written(int segment)
    {
        lock (gate)
        {
            unflushed.Add(segment);
        }
    }

    /// <summary>
    /// Flushes all that was written to the record files so far, and their directory if files were created. The threads
    /// of <see cref="RecordDevice"/> must not call it.
    /// </summary>
    /// <exception cref="IOException">A flush has failed, which ends the store (rule L1).</exception>
    public void Flush()
    {
        KeyValuePair<int, SafeFileHandle>[] written;
        bool names;
        lock (gate)
        {
            written = [.. files.Where(file => unflushed.Contains(file.Key))];
            unflushed.Clear();
            names = directoryChanged;
            directoryChanged = false;
        }

        using (flushing.EnterScope())
        {
            foreach ((int segment, SafeFileHandle file) in written)
            {
                BeforeFlush?.Invoke();
                Posix.FlushData($"{path}.{segment}", file);
            }
        }

        if (names)
        {
            Posix.FlushDirectory(Path.GetDirectoryName(path)!);
        }
    }

    /// <summary>
    /// Flushes the oldest unflushed record file if too many are unflushed. The writer's thread calls it after a write
    /// to the file with the number <paramref name="current"/>.
    /// </summary>
    /// <remarks>
    /// No other thread writes to the file meanwhile, but one may delete it. The kernel reports an error of a file only
    /// once. So this method reports the error while it holds the flush lock, and a checkpoint that flushes the same
    /// file at that time cannot miss it.
    /// </remarks>
    public void FlushBehind(int current)
    {
        int oldest;
        SafeFileHandle file;
        bool held = false;
        lock (gate)
        {
            oldest = unflushed.Min;
            if (unflushed.Count <= MostUnflushed || oldest >= current)
            {
                return;
            }

            file = files[oldest];
            file.DangerousAddRef(ref held);
        }

        using Lock.Scope one = flushing.EnterScope();
        try
        {
            BeforeFlush?.Invoke();
            Posix.FlushData($"{path}.{oldest}", file);
        }
        catch (IOException e)
        {
            errors.Report(e);
            return;
        }
        finally
        {
            file.DangerousRelease();
        }

        lock (gate)
        {
            unflushed.Remove(oldest);
        }
    }

    /// <summary>Deletes the files that hold nothing at or above an address.</summary>
    public void DeleteBelow(long address)
    {
        foreach (int segment in SegmentsOf(path).Where(segment => (segment + 1L) * segmentBytes <= address))
        {
            lock (gate)
            {
                unflushed.Remove(segment);
                if (files.Remove(segment, out SafeFileHandle? file))
                {
                    file.Dispose();
                }

                // From here on no reader opens it again.
                Volatile.Write(ref firstAddress, Math.Max(FirstAddress, (segment + 1L) * segmentBytes));
            }

            File.Delete($"{path}.{segment}");
        }

        Volatile.Write(ref firstAddress, Math.Max(FirstAddress, address / segmentBytes * segmentBytes));
    }

    /// <summary>
    /// Durably recreates each file that another program has deleted, by copying from its open handle. It also opens all
    /// files that are not open yet, so that it can do the same for them later. The writer's thread calls it.
    /// </summary>
    /// <param name="restored">Is called with the path of each recreated file.</param>
    public void RestoreDeleted(Action<string> restored)
    {
        KeyValuePair<int, SafeFileHandle>[] open;
        lock (gate)
        {
            open = [.. files];
        }

        HashSet<int> found = [.. SegmentsOf(path)];
        foreach (int segment in found)
        {
            _ = Find(segment);
        }

        foreach ((int segment, SafeFileHandle deleted) in open.Where(file => !found.Contains(file.Key)))
        {
            if (TryRestore(segment, deleted))
            {
                restored($"{path}.{segment}");
            }
        }
    }

    /// <summary>
    /// Recreates one deleted file from its handle. Returns false if the store itself has deleted the file.
    /// </summary>
    private bool TryRestore(int segment, SafeFileHandle deleted)
    {
        string temporary = $"{path}-restored";
        SafeFileHandle? copy = File.OpenHandle(
            temporary,
            FileMode.Create,
            FileAccess.ReadWrite,
            FileShare.ReadWrite | FileShare.Delete
        );
        try
        {
            Copy(deleted, copy);
            Posix.FlushData(temporary, copy);
            lock (gate)
            {
                if (files.GetValueOrDefault(segment) != deleted)
                {
                    return false;
                }

                // A reader or a flush may still use the old handle, so the garbage collector closes it.
                File.Move(temporary, $"{path}.{segment}", overwrite: true);
                files[segment] = copy;
                copy = null;
            }

            Posix.FlushDirectory(Path.GetDirectoryName(path)!);
            return true;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
        finally
        {
            copy?.Dispose();
            File.Delete(temporary);
        }
    }

    private static void Copy(SafeFileHandle from, SafeFileHandle to)
    {
        byte[] buffer = new byte[64 * 1024];
        for (long at = 0; RandomAccess.Read(from, buffer, at) is > 0 and int count; at += count)
        {
            RandomAccess.Write(to, buffer.AsSpan(0, count), at);
        }
    }

    /// <summary>Closes all files. No thread may still be using them.</summary>
    public void Close()
    {
        lock (gate)
        {
            foreach (SafeFileHandle file in files.Values)
            {
                file.Dispose();
            }

            files.Clear();
            closed = true;
        }
    }
}
