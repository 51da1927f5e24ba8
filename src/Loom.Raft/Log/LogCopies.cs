using System.IO.Hashing;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>A range of consecutive entries that have the same term.</summary>
internal readonly record struct EntryRun(long First, long Last, long Term);

/// <summary>
/// A request for the entries and configurations that a damaged log has lost. An index and a term identify an entry in
/// all logs of a cluster, whether it is committed or not (rule L11).
/// <code>
/// u16 runs, each i64 first | i64 last | i64 term      u16 configurations, each u64 hash
/// </code>
/// </summary>
/// <param name="Runs">The wanted entries, the newest first, in at most <see cref="MaxRuns"/> ranges.</param>
/// <param name="Configurations">The hashes of the bytes of the wanted configurations.</param>
internal sealed record WantedEntries(IReadOnlyList<EntryRun> Runs, IReadOnlyList<ulong> Configurations)
{
    public const int MaxRuns = 2000;

    public long Count => Runs.Sum(run => run.Last - run.First + 1) + Configurations.Count;

    /// <summary>
    /// Builds a request to another log for copies of the newest of these entries, as many as fit into one request.
    /// </summary>
    /// <param name="descending">The indexes of the entries, the highest first.</param>
    /// <param name="terms">The terms of the log's entries.</param>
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

    /// <summary>Returns whether the request asks for an entry with this index and term.</summary>
    public bool Names(in Entry entry)
    {
        int at = Bisection.First(0, Runs.Count, (Runs, entry.Index), static (at, s) => s.Runs[at].First <= s.Index);
        return at < Runs.Count && entry.Index <= Runs[at].Last && entry.Term == Runs[at].Term;
    }
}

/// <summary>
/// The response to <see cref="WantedEntries"/>: those of the wanted entries that one log has (rule L11). They are read
/// straight from the files, so a member can respond even while its own log is damaged.
/// <code>
/// i64 base index | i64 base term | i32 entries, each a blob as in a record
/// u16 configurations, each a blob
/// </code>
/// </summary>
/// <param name="Base">The base of the responding log. The entries up to it are committed, and that member has their
/// state or is waiting for it.</param>
/// <param name="Entries">The entries that were found, in no particular order.</param>
/// <param name="Configurations">The configurations that were found, as <c>ConfigurationCodec</c> encodes them.</param>
internal sealed record LogCopies((long Index, long Term) Base, List<Entry> Entries, List<byte[]> Configurations)
{
    public const string Topic = "loom.log";

    // A response ends with the entry that takes it to this size.
    private const int EnoughBytes = 4 << 20;

    /// <summary>
    /// Searches the segment files for the wanted entries. Any thread may call it, even while the log is being written.
    /// It finds nothing in the log of another cluster.
    /// </summary>
    public static LogCopies Find(IFileSystem files, string directory, ulong clusterId, WantedEntries wanted)
    {
        LogCopies found = new(BaseOf(files, directory, clusterId), [], []);
        SortedSet<long> indexes = [];
        SortedSet<ulong> hashes = [.. wanted.Configurations];
        long wantedCount = wanted.Count;
        long bytes = 0;
        using IEnumerator<SalvagedRecord> records = SegmentHeader
            .SequencesIn(files, directory)
            .OrderDescending()
            .SelectMany(sequence => SegmentSalvage.Read(files, directory, clusterId, sequence))
            .GetEnumerator();
        while (indexes.Count + found.Configurations.Count < wantedCount && bytes < EnoughBytes && records.MoveNext())
        {
            SalvagedRecord record = records.Current;
            if (record.EntryHeader is { } entry && wanted.Names(in entry) && indexes.Add(entry.Index))
            {
                found.Entries.Add(LogRecordCodec.ReadEntry(record.Payload.Span));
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
            copies.Entries.Add(LogRecordCodec.ReadEntry(reader.Blob()));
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
            byte[] payload = new byte[LogRecordCodec.EntryHeaderBytes + entry.Body.Length];
            LogRecordCodec.WriteEntry(payload, in entry);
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
