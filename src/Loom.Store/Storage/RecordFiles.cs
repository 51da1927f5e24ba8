using System.Globalization;
using Loom.Raft.Platform;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// The files <c>hlog.log.0, .1, …</c> of a log, of one size each: opens them, knows which of them are not flushed, and
/// deletes them from the front. Any thread.
/// </summary>
/// <param name="path">Without the number.</param>
/// <param name="segmentBytes">Of each file.</param>
/// <param name="errors">The store's.</param>
internal sealed class RecordFiles(string path, int segmentBytes, RecordErrors errors)
{
    // Beyond so many files that are not flushed the writer flushes the oldest. Only an installation gets there: a
    // gigabyte that is flushed at its end holds up every log on the same disk.
    private const int MostUnflushed = 3;

    private readonly Lock gate = new();
    private readonly Lock flushing = new();
    private readonly Dictionary<int, SafeFileHandle> files = [];
    private readonly SortedSet<int> unflushed = [];
    private bool directoryChanged = true;
    private bool closed;
    private long firstAddress = SegmentsOf(path).Select(segment => segment * (long)segmentBytes).FirstOrDefault();

    /// <summary>Where the first file begins that is still there.</summary>
    public long FirstAddress => Volatile.Read(ref firstAddress);

    /// <summary>For tests: throws or blocks in place of the disk.</summary>
    internal Action? BeforeFlush { get; set; }

    /// <summary>Numbers of the files <c>PATH.0, PATH.1, …</c> that are there, ascending.</summary>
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

    /// <summary>The file with a number; makes it if it is not there.</summary>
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

    /// <summary>The file with a number, for a read. Null: it is not there, or all are closed.</summary>
    public SafeFileHandle? Find(int segment)
    {
        lock (gate)
        {
            return files.TryGetValue(segment, out SafeFileHandle? file) ? file
                : closed || (segment + 1L) * segmentBytes <= FirstAddress || !File.Exists($"{path}.{segment}") ? null
                : Open(segment);
        }
    }

    /// <summary>The file and the place of an address, for a message.</summary>
    public string Describe(long address) => $"{path}.{address / segmentBytes} at offset {address % segmentBytes}";

    /// <summary>
    /// A write to a file has ended. Only then: a flush that began before would take the file for flushed, and what was
    /// written would never be.
    /// </summary>
    public void Written(int segment)
    {
        lock (gate)
        {
            unflushed.Add(segment);
        }
    }

    /// <summary>
    /// Makes everything durable that was written so far, and the files' names. Not for the device's own threads.
    /// </summary>
    /// <exception cref="IOException">The first failure ends the store (L1).</exception>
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
    /// The writer's thread, after a write to <paramref name="current"/>: flushes the oldest file when too many are not
    /// flushed.
    /// </summary>
    /// <remarks>
    /// No other thread writes to the file meanwhile, but one may delete it. The kernel reports an error of a file only
    /// once. So a checkpoint that flushes the same file at that time must find the error reported.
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
    /// The writer's thread: copies each file that was deleted from its open handle to its name, durably. It also opens all
    /// files that are not open yet, so that it can do the same for them.
    /// </summary>
    /// <param name="restored">Is told the path of each such file.</param>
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

    /// <summary>Returns false if the store itself has deleted the file.</summary>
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

    /// <summary>Closes all. No thread uses them any more.</summary>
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
