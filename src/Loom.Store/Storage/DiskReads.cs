using Loom.Store.Model;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reads records from the files, by their address. What the kernel has in its cache, the caller reads by itself. For
/// the rest it waits for one of at most 16 threads, none of them from the pool (N3).
/// </summary>
internal sealed class DiskReads(RecordFiles files, int pageBytes, int segmentBytes, RecordErrors errors)
{
    // Of the first read, which shows how long a record is.
    private const int LeastBytes = 128;
    private const int MostBytes = 4096;

    // Watchdog of N3: nothing ends for this long = the disk does not respond, and the replica ends itself. In waits of a
    // second: time in which the process was stopped counts for one.
    private const int TimeoutSeconds = 10;

    // While other reads end the disk is slow or busy, not hanging.
    private const int BusyTimeoutSeconds = 60;

    private readonly RecordThreads threads = new("loom-records-read", 16, errors);

    // They wait for those threads in place of asynchronous callers (ColdReads). Each such caller has one place in the queue.
    private readonly RecordThreads waiters = new("loom-records-wait", 16, errors);
    private long ended;

    // Follows the longest of the last records, so that one read is mostly enough. Threads may overwrite each other's.
    private int usualBytes = LeastBytes;

    /// <summary>For tests: blocks in place of the disk.</summary>
    internal Action? BeforeRead { get; set; }

    /// <summary>False: the read has to wait for the disk.</summary>
    public bool TryReadCached(long address, ref FoundRecord found) =>
        BeforeRead is null && Read(address, ref found, mayWait: false);

    /// <summary>Before a wait: an asynchronous read begins again on a thread that may wait.</summary>
    public void LeaveIfAsynchronous() => ColdReads.ThrowIfAsynchronous(PostWaiter);

    /// <summary>Begins a read that may wait for the disk. The caller has at most 64 of them under way.</summary>
    /// <exception cref="LoomException">Stopped: the store is closed.</exception>
    public Task<FoundRecord> Begin(long address) => Begin(address, () =>
        {
            FoundRecord found = new(null);
            Read(address, ref found, mayWait: true);
            return found;
        });

    /// <summary>Reads bytes of one page, and waits for them. What cannot be read keeps its content: the caller verifies it.</summary>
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

    /// <exception cref="LoomException">Failed: the disk hangs, or has failed.</exception>
    public T Await<T>(Task<T> read)
    {
        long before = Volatile.Read(ref ended);
#pragma warning disable VSTHRD002, RS0030 // A thread of our own completes it, and a local read is synchronous.
        for (int waited = 0, silent = 0; !read.Wait(1000); waited++)
        {
            long now = Volatile.Read(ref ended);
            (silent, before) = (now == before ? silent + 1 : 0, now);
            if (silent >= TimeoutSeconds || waited >= BusyTimeoutSeconds)
            {
                errors.Report(new IOException("a read of a record did not end"));
            }

            errors.ThrowIfAny();
        }

        return read.Result;
#pragma warning restore VSTHRD002, RS0030
    }

    /// <summary>Finishes what was asked for. False: a thread hangs in the disk.</summary>
    public bool Stop(long untilTicks)
    {
        // A waiter is a caller like any other, so the files need not wait for its end.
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
            // Else the disk says that these bytes are gone. That is damage like any other.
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

    /// <summary>Of a file that is gone or too short, what is found is not intact.</summary>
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

    /// <summary>How many bytes the file has there. -1: that takes the disk.</summary>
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
