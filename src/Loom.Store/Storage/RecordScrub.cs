using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Reads the record files, on a thread of its own. After each checkpoint it writes the hints of the new records. And it
/// verifies all records slowly: a minute after the start, after any damage, and once a day (S9).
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
    /// <summary>From one round to the next that damage asks for. A record that stays lost must not keep the disk busy.</summary>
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

    /// <summary>For tests: how often all files were verified.</summary>
    internal int Rounds { get; private set; }

    /// <summary>For tests: the address below which the hints are written.</summary>
    internal long Hinted => Volatile.Read(ref hinted);

    /// <summary>There is a new checkpoint. Any thread; returns at once.</summary>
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

    /// <summary>Damage seldom comes alone, so the next round begins now. Any thread; returns at once.</summary>
    public void Hasten()
    {
        Volatile.Write(ref isHastened, true);
        Consider();
    }

    /// <summary>False: it hangs in the disk.</summary>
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
                (nextPage, nextHastened) = (now, now + LeastPauseMilliseconds);
            }

            Try(WriteHints);
            if (now >= nextPage)
            {
                nextPage = now + (1000L * device.PageBytes / options.ScrubBytesPerSecond);
                Try(ScrubNext);
            }
        } while (Wait());
    }

    /// <summary>A full disk or a limit of open files is no damage. The next turn tries again.</summary>
    private static void Try(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException) { }
    }

    /// <summary>False: the store closes.</summary>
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
            // The hints are verified, too: writing them begins anew, and finds those that are not intact.
            (scrubbed, nextPage) = (0, Environment.TickCount64 + options.ScrubMilliseconds);
            Volatile.Write(ref hinted, 0);
            WriteHints();
            Rounds++;
        }
    }
}
