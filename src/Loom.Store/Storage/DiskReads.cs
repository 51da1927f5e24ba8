using Loom.Core.Model;
using Loom.Store.Model;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reads records from the record files by their address. The caller's own thread reads what the kernel has cached. For
/// the rest, the caller waits for one of at most 16 dedicated threads. They are not pool threads, because callers that
/// block the whole pool would starve the reads that they wait for (rule N3).
/// </summary>
internal sealed class DiskReads(RecordFiles files, int pageBytes, int segmentBytes, RecordErrors errors)
{
    // The bounds for the size of the first read of a record, which reveals the record's length.
    private const int LeastBytes = 128;
    private const int MostBytes = 4096;

    // If no read finishes for this long, the disk counts as hung and the replica fails itself (rule N3). The time is
    // counted in waits of one second, so a pause of the whole process counts as only one.
    private const int TimeoutSeconds = 10;

    // The limit for one read while other reads still finish. The disk is then slow or busy, and not hung.
    private const int BusyTimeoutSeconds = 60;

    private readonly RecordThreads threads = new("loom-records-read", 16, errors);

    // These threads repeat asynchronous reads and block in place of their callers (see ColdReads). Each such caller has
    // one place in the queue.
    private readonly RecordThreads waiters = new("loom-records-wait", 16, errors);
    private long ended;

    // The size of the first read. It follows the longest of the recent records, so that one read is usually enough.
    // Threads may overwrite each other's updates.
    private int usualBytes = LeastBytes;

    /// <summary>For tests: is called before each read from the disk, and may block to simulate a slow disk.</summary>
    internal Action? BeforeRead { get; set; }

    /// <summary>
    /// Reads a record from the kernel's cache. Returns false if the read would have to wait for the disk.
    /// </summary>
    public bool TryReadCached(long address, ref FoundRecord found) =>
        BeforeRead is null && Read(address, ref found, mayWait: false);

    /// <summary>
    /// Aborts an asynchronous read, so that it starts again on a thread that may block. It does nothing in a
    /// synchronous read. Call it before any wait.
    /// </summary>
    public void LeaveIfAsynchronous() => ColdReads.ThrowIfAsynchronous(PostWaiter);

    /// <summary>Starts to read a record on an I/O thread. A caller has at most 64 such reads under way.</summary>
    /// <exception cref="LoomException">Stopped: the store is closed.</exception>
    public Task<FoundRecord> Begin(long address) => Begin(address, () =>
        {
            FoundRecord found = new(null);
            Read(address, ref found, mayWait: true);
            return found;
        });

    /// <summary>
    /// Reads bytes of one page, and blocks until they are there. Where the file cannot be read, the target keeps its
    /// old content, so the caller must verify the bytes.
    /// </summary>
    public void Read(long address, Memory<byte> target)
    {
        if (BeforeRead is not null || !Read(mayWait: false))
        {
            Await(Begin(address, () => Read(mayWait: true)));
        }

        bool Read(bool mayWait)
        {
            try
            {
                return files.Find((int)(address / segmentBytes)) is not { } file
                    || Fill(file, address % segmentBytes, target.Span, mayWait) >= 0;
            }
            catch (ObjectDisposedException)
            {
                // The file was deleted or closed meanwhile.
                return true;
            }
        }
    }

    /// <summary>
    /// Blocks until a read has finished, and returns its result. It fails the store if the disk hangs.
    /// </summary>
    /// <exception cref="LoomException">MemberFailed: the disk hangs, or has failed.</exception>
    public T Await<T>(Task<T> read)
    {
        long before = Volatile.Read(ref ended);
#pragma warning disable VSTHRD002, RS0030 // A thread of our own completes it, and a local read is synchronous.
        for (int waited = 0, silent = 0; !read.Wait(1000); waited++)
        {
            long now = Volatile.Read(ref ended);
            silent = now == before ? silent + 1 : 0;
            before = now;
            if (silent >= TimeoutSeconds || waited >= BusyTimeoutSeconds)
            {
                errors.Report(new IOException("a read of a record did not end"));
            }

            errors.ThrowIfAny();
        }

        return read.Result;
#pragma warning restore VSTHRD002, RS0030
    }

    /// <summary>
    /// Finishes the queued reads, and stops the threads. Returns false if a thread still hangs in the disk at the
    /// deadline.
    /// </summary>
    public bool Stop(long untilTicks)
    {
        // A waiter is a caller like any other, so the files may be closed before it has finished.
        _ = waiters.Stop(0);
        return threads.Stop(untilTicks);
    }

    private Task<T> Begin<T>(long address, Func<T> read)
        where T : struct
    {
        LeaveIfAsynchronous();
        TaskCompletionSource<T> done = new();
        try
        {
            threads.Post(() => done.SetResult(Run(address, read)));
        }
        catch (ObjectDisposedException)
        {
            throw Refusals.Closed();
        }

        return done.Task;
    }

    private T Run<T>(long address, Func<T> read)
        where T : struct
    {
        try
        {
            BeforeRead?.Invoke();
            return read();
        }
        catch (IOException e)
        {
            // Only an obstacle, such as a limit, fails the store. Any other error means that these bytes are gone,
            // which is damage like any other.
            if (OpenProblem.Of(e) is not null)
            {
                errors.Report(new IOException($"read {files.Describe(address)}: {e.Message}", e));
            }

            return default;
        }
        finally
        {
            Interlocked.Increment(ref ended);
        }
    }

    private void PostWaiter(Action read)
    {
        try
        {
            waiters.Post(read);
        }
        catch (ObjectDisposedException)
        {
            // The store was closed, or its records were replaced. The read finds out which.
            read();
        }
    }

    /// <summary>
    /// Reads the record at an address. If its file is missing or too short, <paramref name="found"/> is not intact
    /// afterwards.
    /// </summary>
    /// <returns>False if the read needs the disk, and <paramref name="mayWait"/> is false.</returns>
    private bool Read(long address, ref FoundRecord found, bool mayWait)
    {
        long at = address % segmentBytes;
        int room = pageBytes - (int)(address % pageBytes);
        Span<byte> first = stackalloc byte[Math.Min(usualBytes, room)];
        try
        {
            SafeFileHandle? file = files.Find((int)(address / segmentBytes));
            int got = file is null ? 0 : Fill(file, at, first, mayWait);
            if (got < 0)
            {
                return false;
            }

            Span<byte> rest = found.Take(first[..got], room);
            Follow(got + rest.Length, rest.IsEmpty);
            return rest.IsEmpty || Fill(file!, at + got, rest, mayWait) >= 0;
        }
        catch (ObjectDisposedException)
        {
            // The file was deleted or closed meanwhile. The caller finds out which.
            found = new(null);
            return true;
        }
    }

    private void Follow(int bytes, bool wasEnough) =>
        usualBytes = Math.Clamp(wasEnough ? usualBytes - 1 : bytes + (bytes / 8), LeastBytes, MostBytes);

    /// <summary>
    /// Reads into the target, and returns the number of bytes that the file has there. It returns -1 if the read needs
    /// the disk, and <paramref name="mayWait"/> is false.
    /// </summary>
    private static int Fill(SafeFileHandle file, long at, Span<byte> target, bool mayWait)
    {
        if (!mayWait)
        {
            return CachedRead.TryRead(file, at, target) ? target.Length : -1;
        }

        int got = 0;
        for (int read = -1; got < target.Length && read != 0; got += read)
        {
            read = RandomAccess.Read(file, target[got..], at + got);
        }

        return got;
    }
}
