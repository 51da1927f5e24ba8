using System.IO.Hashing;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Consecutive entries of one term.</summary>
internal readonly record struct EntryRun(long First, long Last, long Term);

/// <summary>
/// What a member asks another one for. Index and term name an entry in all logs of a cluster, committed or not (L11).
/// <code>u16 runs, each i64 first | i64 last | i64 term      u16 configurations, each u64 hash</code>
/// </summary>
/// <param name="Runs">Descending, and at most <see cref="MaxRuns"/>.</param>
/// <param name="Configurations">Hashes of their bytes.</param>
internal sealed record WantedEntries(IReadOnlyList<EntryRun> Runs, IReadOnlyList<ulong> Configurations)
{
    public const int MaxRuns = 2000;

    public long Count => Runs.Sum(run => run.Last - run.First + 1) + Configurations.Count;

    /// <summary>The newest of these entries, as many as one request takes.</summary>
    /// <param name="descending">Their indexes.</param>
    /// <param name="terms">Knows them.</param>
    public static WantedEntries Of(IEnumerable<long> descending, TermRuns terms)
    {
        List<EntryRun> runs = [];
        foreach (long index in descending)
        {
            long term = terms.TermAt(index);
            if (runs is [.., var last] && last.First == index + 1 && last.Term == term)
            {
                runs[^1] = last with { First = index };
            }
            else if (runs.Count < MaxRuns)
            {
                runs.Add(new(index, index, term));
            }
        }
        return new(runs, []);
    }

    public static WantedEntries Decode(ReadOnlySpan<byte> bytes)
    {
        WireReader reader = new(bytes);
        EntryRun[] runs = new EntryRun[reader.UInt16()];
        for (int i = 0; i < runs.Length; i++)
        {
            runs[i] = new(reader.Int64(), reader.Int64(), reader.Int64());
        }

        ulong[] configurations = new ulong[reader.UInt16()];
        for (int i = 0; i < configurations.Length; i++)
        {
            configurations[i] = reader.UInt64();
        }
        return new(runs, configurations);
    }

    public byte[] Encode()
    {
        WireWriter writer = new();
        writer.UInt16(Runs.Count);
        foreach ((long first, long last, long term) in Runs)
        {
            writer.Int64(first);
            writer.Int64(last);
            writer.Int64(term);
        }

        writer.UInt16(Configurations.Count);
        foreach (ulong hash in Configurations)
        {
            writer.UInt64(hash);
        }
        return writer.Written.ToArray();
    }

    public bool Names(in Entry entry)
    {
        int at = Bisection.First(0, Runs.Count, (Runs, entry.Index), static (at, s) => s.Runs[at].First <= s.Index);
        return at < Runs.Count && entry.Index <= Runs[at].Last && entry.Term == Runs[at].Term;
    }
}

/// <summary>
/// What one log has of the entries that a member lacks (L11). They are read from the files, so a member gives them also
/// while its own log is damaged.
/// <code>i64 base index | i64 base term | i32 entries, each a blob as in a record | u16 configurations, each a blob</code>
/// </summary>
/// <param name="Base">Of that log. The entries up to it are committed, and its member has their state or waits for it.</param>
/// <param name="Entries">In no order.</param>
/// <param name="Configurations">Bytes of ConfigurationCodec.</param>
internal sealed record LogCopies((long Index, long Term) Base, List<Entry> Entries, List<byte[]> Configurations)
{
    public const string Topic = "loom.log";

    // A response ends with the entry that passes this.
    private const int EnoughBytes = 4 << 20;

    /// <summary>Any thread, also beside the writer of that log. A log of another cluster has none.</summary>
    public static LogCopies Find(IFileSystem files, string directory, ulong clusterId, WantedEntries wanted)
    {
        LogCopies found = new(BaseOf(files, directory, clusterId), [], []);
        (SortedSet<long> indexes, SortedSet<ulong> hashes) = ([], [.. wanted.Configurations]);
        (long left, long bytes) = (wanted.Count, 0);
        using IEnumerator<SalvagedRecord> records = SegmentHeader
            .SequencesIn(files, directory)
            .OrderDescending()
            .SelectMany(sequence => SegmentSalvage.Read(files, directory, clusterId, sequence))
            .GetEnumerator();
        while (indexes.Count + found.Configurations.Count < left && bytes < EnoughBytes && records.MoveNext())
        {
            SalvagedRecord record = records.Current;
            if (record.EntryHeader is { } entry && wanted.Names(in entry) && indexes.Add(entry.Index))
            {
                found.Entries.Add(RecordCodec.ReadEntry(record.Payload.Span));
                bytes += record.Place.Bytes;
            }
            if (!record.Configuration.IsEmpty && hashes.Remove(XxHash3.HashToUInt64(record.Configuration)))
            {
                found.Configurations.Add(record.Configuration.ToArray());
            }
        }
        return found;
    }

    public static LogCopies Decode(ReadOnlySpan<byte> bytes)
    {
        WireReader reader = new(bytes);
        LogCopies copies = new((reader.Int64(), reader.Int64()), [], []);
        for (int left = reader.Int32(); left > 0; left--)
        {
            copies.Entries.Add(RecordCodec.ReadEntry(reader.Blob()));
        }
        for (int left = reader.UInt16(); left > 0; left--)
        {
            copies.Configurations.Add(reader.Blob().ToArray());
        }
        return copies;
    }

    public byte[] Encode()
    {
        WireWriter writer = new();
        writer.Int64(Base.Index);
        writer.Int64(Base.Term);
        writer.Int32(Entries.Count);
        foreach (Entry entry in Entries)
        {
            byte[] payload = new byte[RecordCodec.EntryHeaderBytes + entry.Body.Length];
            RecordCodec.WriteEntry(payload, in entry);
            writer.Blob(payload);
        }

        writer.UInt16(Configurations.Count);
        Configurations.ForEach(configuration => writer.Blob(configuration));
        return writer.Written.ToArray();
    }

    private static (long, long) BaseOf(IFileSystem files, string directory, ulong clusterId) =>
        OutlinedEnd.Read(files, directory, identity: null) is { Outline: var outline } end
        && end.Identity.ClusterId == clusterId
        && outline.BaseIndex == outline.State.BaseIndex
            ? (outline.BaseIndex, outline.State.BaseTerm)
            : default;
}
