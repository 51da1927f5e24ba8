using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Reads the record files in the background, for two purposes. After each checkpoint it writes the hints of the new
/// records. And it slowly verifies all records (a scrub): a minute after the start, after any damage, and once a day
/// (rule S9).
/// </summary>
internal sealed class RecordScrub(
    RecordDevice device,
    HintFiles hints,
    Func<long> durableEnd,
    RecordAddresses addresses,
    RepairThreads repair,
    RecordStoreOptions options,
    RecordErrors errors
)
{
    /// <summary>
    /// The minimum time between two background verifications of all records that are triggered by damage. Without it, a
    /// record that stays lost would keep the disk busy.
    /// </summary>
    private const int LeastPauseMilliseconds = 600_000;

    private readonly RecordThreads thread = new("loom-records-scrub", 1, errors);
    private readonly RecordLogScan scan = new(device.FileName, device.PageBytes, device.SegmentBytes);
    private readonly object signal = new();
    private long nextPage = Environment.TickCount64 + options.FirstScrubMilliseconds;
    private long nextHastened;
    private long scrubbed;
    private long hinted;
    private bool isAsked;
    private bool isHastened;
    private bool isStarted;
    private volatile bool closed;

    /// <summary>For tests: how often all record files have been verified in the background.</summary>
    internal int Rounds { get; private set; }

    /// <summary>
    /// For tests: the address of the record log below which the hint files (<see cref="HintFiles"/>) are written.
    /// </summary>
    internal long Hinted => Volatile.Read(ref hinted);

    /// <summary>
    /// Wakes the background thread, so that it writes the hint files (<see cref="HintFiles"/>) for the records of a new
    /// checkpoint. Any thread may call it, and it returns at once.
    /// </summary>
    public void Consider()
    {
        lock (signal)
        {
            isAsked = true;
            Monitor.Pulse(signal);
            if (!isStarted && !closed && durableEnd() > 0)
            {
                isStarted = true;
                thread.Post(Work);
            }
        }
    }

    /// <summary>
    /// Asks that all records be verified in the background now, because one damaged record suggests more. Any thread
    /// may call it, and it returns at once.
    /// </summary>
    public void Hasten()
    {
        Volatile.Write(ref isHastened, true);
        Consider();
    }

    /// <summary>
    /// Stops the thread that verifies the record files. Returns false if it still hangs in the disk at the deadline
    /// <paramref name="untilTicks"/>.
    /// </summary>
    public bool Close(long untilTicks)
    {
        lock (signal)
        {
            closed = true;
            Monitor.Pulse(signal);
        }

        return thread.Stop(untilTicks);
    }

    private void Work()
    {
        do
        {
            long now = Environment.TickCount64;
            if (Interlocked.Exchange(ref isHastened, false) && scrubbed == 0 && now >= nextHastened)
            {
                nextPage = now;
                nextHastened = now + LeastPauseMilliseconds;
            }

            Try(WriteHints);
            if (now >= nextPage)
            {
                nextPage = now + (1000L * device.PageBytes / options.ScrubBytesPerSecond);
                Try(ScrubNext);
            }
        } while (Wait());
    }

    /// <summary>
    /// Runs background work on the record files, and ignores I/O errors. A full disk or a limit of open files is no
    /// damage, and the thread tries again when it next wakes.
    /// </summary>
    private static void Try(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException) { }
    }

    /// <summary>
    /// Waits until it is time to verify the next page of the record files, or the thread is woken. Returns false if the
    /// store closes.
    /// </summary>
    private bool Wait()
    {
        lock (signal)
        {
            if (!isAsked && !closed)
            {
                Monitor.Wait(signal, (int)Math.Max(0, nextPage - Environment.TickCount64));
            }

            isAsked = false;
            return !closed;
        }
    }

    private void WriteHints()
    {
        hints.DeleteBelow(device.Files.FirstAddress);
        for (long from, end = durableEnd(); !closed && (from = Math.Max(hinted, addresses.Begin)) < end; )
        {
            long until = Math.Min(end, hints.EndOfFile(from));
            if (!hints.Complete(from, until, scan))
            {
                Hasten();
            }

            Volatile.Write(ref hinted, until);
        }
    }

    private void ScrubNext()
    {
        long from = Math.Max(scrubbed, addresses.Begin);
        long until = Math.Min(durableEnd(), scan.EndOfPage(from));
        List<RecordKey> stubs = [];
        List<RecordKey> damaged =
            from < until ? scan.FindDamaged(from, until, addresses, addresses.StubsTo(stubs)) : [];
        foreach ((RecordKey at, long address) in addresses.Below(until, damaged.Concat(stubs)).TakeWhile(_ => !closed))
        {
            repair.NoteWhenRoom(at, address);
        }

        scrubbed = until;
        if (until < scan.EndOfPage(from))
        {
            // Verify the hints too. Writing them from the start finds and replaces the blocks that are damaged.
            scrubbed = 0;
            nextPage = Environment.TickCount64 + options.ScrubMilliseconds;
            Volatile.Write(ref hinted, 0);
            WriteHints();
            Rounds++;
        }
    }
}
