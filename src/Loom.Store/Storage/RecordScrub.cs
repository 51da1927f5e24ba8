using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Reads the record files that are no longer in memory, on a thread of its own. It writes the hints of each such file
/// at once. And it verifies all of them slowly: a minute after the start, and then once a day (S5).
/// </summary>
/// <remarks>
/// Damage does not stop the member, because its other records are as good as before. The file loses its hints, so the
/// next start finds the damage, and takes an older checkpoint or another member's state. A member that is alone keeps
/// them: else it could not start at all.
/// </remarks>
internal sealed class RecordScrub(
    RecordDevice device,
    HintFiles hints,
    Func<LogExtent> durable,
    RecordAddresses addresses,
    RecordStoreOptions options,
    RecordErrors errors
)
{
    private readonly RecordThreads thread = new("loom-records-scrub", 1, errors);
    private readonly RecordLogScan scan = new(device.FileName, device.PageBytes, device.SegmentBytes);
    private readonly HintCodec codec = new();
    private readonly HashSet<long> hinted = [.. hints.List().Select(segment => (long)segment)];
    private readonly object signal = new();
    private long nextScrub = Environment.TickCount64 + options.FirstScrubMilliseconds;
    private long scrubbed;
    private bool isAsked;
    private bool isStarted;
    private volatile bool closed;
    private string? damage;

    /// <summary>The first damage that a read or the scrub has found, and what to do; null: none.</summary>
    public string? Damage => Volatile.Read(ref damage);

    /// <summary>No other member has these records.</summary>
    public bool HasOnlyCopy => options.IsAlone();

    /// <summary>For tests: how often all files were verified.</summary>
    internal int Rounds { get; private set; }

    /// <summary>More files may be ready for their hints. Any thread; returns at once.</summary>
    public void Consider()
    {
        lock (signal)
        {
            isAsked = true;
            Monitor.Pulse(signal);
            if (!isStarted && !closed && FirstCold(0) is not null)
            {
                isStarted = true;
                thread.Post(Work);
            }
        }
    }

    /// <summary>Notes damage at an address, and gives the exception for the caller that met it. Any thread.</summary>
    public LoomException Damaged(long address, string what)
    {
        (long segment, long offset) = Math.DivRem(address, device.SegmentBytes);
        return Note(segment, $"{device.FileName}.{segment} is damaged at offset {offset}: {what}.");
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

    private LoomException Note(long segment, string where)
    {
        bool isAlone = HasOnlyCopy;
        if (!isAlone)
        {
            hints.TryDelete(segment);
        }

        string text = isAlone
            ? $"{where} This member has the only copy, so do not restart it yet. Put or delete that key again, and compact. Then save a backup, and restore it."
            : $"{where} Restart this member: it rebuilds its records from its log, or takes them from another member.";
        if (Interlocked.CompareExchange(ref damage, text, null) is null)
        {
            options.OnDamage?.Invoke(text);
        }

        return new(LoomErrorCode.Corruption, text);
    }

    private void Work()
    {
        do
        {
            WriteMissingHints();
            if (Environment.TickCount64 >= nextScrub)
            {
                ScrubNext();
            }
        } while (Wait());
    }

    /// <summary>False: the store closes.</summary>
    private bool Wait()
    {
        lock (signal)
        {
            if (!isAsked && !closed)
            {
                Monitor.Wait(signal, (int)Math.Max(0, nextScrub - Environment.TickCount64));
            }

            isAsked = false;
            return !closed;
        }
    }

    private void WriteMissingHints()
    {
        foreach (long gone in hinted.Where(one => EndOf(one) <= addresses.Begin).ToArray())
        {
            hints.TryDelete(gone);
            hinted.Remove(gone);
        }

        for (long at = 0; !closed && FirstCold(at) is { } segment; at = EndOf(segment))
        {
            if (!hinted.Contains(segment) && !TryVerify(segment))
            {
                return;
            }
        }
    }

    private void ScrubNext()
    {
        if (FirstCold(scrubbed) is { } segment)
        {
            _ = TryVerify(segment);
            scrubbed = EndOf(segment);
            nextScrub = Environment.TickCount64 + (1000L * device.SegmentBytes / options.ScrubBytesPerSecond);
            return;
        }

        (scrubbed, nextScrub) = (0, Environment.TickCount64 + options.ScrubMilliseconds);
        Rounds++;
    }

    /// <summary>The first file at or behind an address that a start would not read. Null: there is none.</summary>
    private long? FirstCold(long address)
    {
        long segment = Math.Max(address, addresses.Begin) / device.SegmentBytes;
        return EndOf(segment) <= durable().Hot ? segment : null;
    }

    /// <summary>Reads a file, and compares it with its hints or writes them. False: try again later.</summary>
    private bool TryVerify(long segment)
    {
        long from = Math.Max(addresses.Begin, segment * device.SegmentBytes);
        try
        {
            if (from < EndOf(segment) && !TryHint(segment, from))
            {
                return false;
            }
        }
        catch (LoomException e) when (e.Code == LoomErrorCode.Corruption)
        {
            // Not if the space was given back meanwhile: the reclaim has verified what it took.
            if (addresses.Begin > from)
            {
                return false;
            }

            _ = Note(segment, e.Text);
        }
        catch (Exception e) when (OpenProblem.Of(e) is not null)
        {
            return false;
        }

        hinted.Add(segment);
        return true;
    }

    private bool TryHint(long segment, long from)
    {
        ReadOnlySpan<byte> kept = hinted.Contains(segment) ? hints.Read(from) : [];
        (long records, ulong sum) = (0, 0);
        if (!kept.IsEmpty)
        {
            codec.Read(kept, from, (long address, RecordKey _, in RecordHeader _, RecordMark mark) =>
                (records, sum) = (records - 1, sum - (mark.Hash ^ (ulong)address))
            );
        }

        codec.Begin(from, EndOf(segment));
        scan.Run(
            durable(),
            from,
            EndOf(segment),
            (long address, RecordKey at, in RecordHeader header, RecordMark mark) =>
            {
                (records, sum) = (records + 1, sum + (mark.Hash ^ (ulong)address));
                codec.Add(address, at, header, mark);
            }
        );

        // Zeros at the end of a page look like its empty rest. Only the hints know of the records that stood there.
        return kept.IsEmpty ? Damage is not null || hints.TryWrite(segment, codec.Complete())
            : (records, sum) == (0, 0) ? true
            : throw new CheckpointDamagedException(
                $"{device.FileName}.{segment}",
                0,
                "it has other records than before"
            );
    }

    private long EndOf(long segment) => (segment + 1) * device.SegmentBytes;
}
