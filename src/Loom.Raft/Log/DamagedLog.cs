using System.IO.Hashing;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// A log that does not open, while its entries are gathered (L11). Its outline says which entries it held. They come from
/// its own intact records and from other logs. An entry without a copy is dropped with all before it, once a state
/// holds it. This class changes no file; <see cref="LogRewrite"/> does.
/// </summary>
internal sealed class DamagedLog : IStoredLog
{
    // Copies wait in memory. A log that has lost more is not repaired.
    private const long MaxCopiedBytes = 512L << 20;

    private readonly IFileSystem files;
    private readonly string directory;
    private readonly RecordPlace[] places;
    private readonly Dictionary<long, Entry> copies = [];
    private readonly Dictionary<ulong, byte[]> configurations = [];
    private (long Sequence, IFile? File) open;
    private long copiedBytes;
    private long covered;

    private DamagedLog(IFileSystem files, string directory, OutlinedEnd end)
    {
        (this.files, this.directory) = (files, directory);
        (Identity, State, LastSegment, covered) = (
            end.Identity,
            end.Outline.State,
            end.Position.Sequence,
            end.Outline.BaseIndex
        );
        places = new RecordPlace[State.LastIndex - State.BaseIndex];
        foreach (long sequence in SegmentHeader.SequencesIn(files, directory).Where(one => one <= LastSegment))
        {
            foreach (SalvagedRecord record in SegmentSalvage.Read(files, directory, Identity.ClusterId, sequence))
            {
                Keep(record.Configuration);
                if (record.EntryHeader is { } entry && Held(entry.Index, entry.Term) && entry.Index > State.BaseIndex)
                {
                    places[entry.Index - State.BaseIndex - 1] = record.Place;
                }
            }
        }
    }

    public LogIdentity Identity { get; }

    public StreamState State { get; }

    /// <summary>The newest segment that the log had reported.</summary>
    public long LastSegment { get; }

    /// <summary>How many entries came from other logs.</summary>
    public int Copied => copies.Count;

    /// <summary>The entries that have no copy yet, the newest first.</summary>
    public IEnumerable<long> Missing
    {
        get
        {
            for (long index = State.LastIndex; index > State.BaseIndex; index--)
            {
                if (places[index - State.BaseIndex - 1].Bytes == 0 && !copies.ContainsKey(index))
                {
                    yield return index;
                }
            }
        }
    }

    /// <summary>All entries behind this one are here. The repaired log begins there.</summary>
    public long WholeAfter => Missing.FirstOrDefault(State.BaseIndex);

    /// <summary>The configuration in force at <see cref="WholeAfter"/>. Its bytes are empty while they have no copy.</summary>
    public StoredConfiguration FirstConfiguration
    {
        get
        {
            long first = WholeAfter;
            return Filled.Last(one => one.Index <= first);
        }
    }

    /// <summary>Nothing that the member has promised is missing: each entry is here, or in a state.</summary>
    public bool IsRepairable => WholeAfter <= covered && FirstConfiguration.Bytes.Length > 0;

    public WantedEntries Wanted =>
        WantedEntries.Of(Missing, State.Terms) with
        {
            Configurations = [.. Filled.Where(one => one.Bytes.Length == 0).Select(one => one.Hash).Distinct()],
        };

    /// <summary>Those that have a copy, ascending.</summary>
    public IReadOnlyList<ConfigurationAt> Configurations =>
        StreamState.Decode(Filled.Where(one => one.Bytes.Length > 0));

    private IEnumerable<StoredConfiguration> Filled =>
        State.Configurations.Select(one => one with { Bytes = configurations.GetValueOrDefault(one.Hash, []) });

    /// <summary>Reads the whole log once. Null: the damage hides where the log ends, so it cannot be repaired.</summary>
    /// <exception cref="RaftException">CannotOpen: the files are another member's, or of a newer format.</exception>
    public static DamagedLog? Examine(IFileSystem files, string directory, LogIdentity? identity) =>
        OutlinedEnd.Read(files, directory, identity) is { } end && end.IsProven(files, directory)
            ? new DamagedLog(files, directory, end)
            : null;

    /// <summary>A durable state holds the entries of this log up to here.</summary>
    public void Cover(long index) => covered = Math.Max(covered, index);

    /// <summary>Asks another log for what is missing, for as long as it has more. False: it did not respond.</summary>
    public bool Fill(Func<WantedEntries, LogCopies?> source)
    {
        for (bool gained = true; gained && Wanted is { Count: > 0 } wanted; )
        {
            if (source(wanted) is not { } found)
            {
                return false;
            }
            gained = Take(found);
        }
        return true;
    }

    /// <summary>None of the entries may be missing.</summary>
    public IReadOnlyList<Entry> Read(long from, long to, long maxBytes)
    {
        List<Entry> entries = [];
        for (long index = from; index <= to && maxBytes >= 0; index++)
        {
            entries.Add(
                copies.TryGetValue(index, out Entry copy) ? copy : ReadOwn(places[index - State.BaseIndex - 1])
            );
            maxBytes -= RecordCodec.EntryOverheadBytes + entries[^1].Body.Length;
        }
        return entries;
    }

    public void Dispose()
    {
        open.File?.Dispose();
        open = default;
    }

    private bool Take(LogCopies found)
    {
        int before = copies.Count + configurations.Count;
        if (Held(found.Base.Index, found.Base.Term))
        {
            Cover(found.Base.Index);
        }

        found.Configurations.ForEach(bytes => Keep(bytes));
        foreach (Entry entry in found.Entries.Where(entry => Held(entry.Index, entry.Term)))
        {
            if (copiedBytes < MaxCopiedBytes && copies.TryAdd(entry.Index, entry))
            {
                copiedBytes += RecordCodec.EntryOverheadBytes + entry.Body.Length;
            }
        }
        return copies.Count + configurations.Count > before;
    }

    /// <summary>Whether the log held this entry. One of another term was superseded, or is of another member's tail.</summary>
    private bool Held(long index, long term) =>
        index >= State.BaseIndex && index <= State.LastIndex && State.Terms.TermAt(index) == term;

    private void Keep(ReadOnlySpan<byte> configuration)
    {
        if (!configuration.IsEmpty)
        {
            configurations[XxHash3.HashToUInt64(configuration)] = configuration.ToArray();
        }
    }

    private Entry ReadOwn(RecordPlace place)
    {
        if (open.Sequence != place.Sequence)
        {
            Dispose();
            open = (place.Sequence, files.Open(SegmentHeader.PathOf(directory, place.Sequence), create: false));
        }
        return SegmentSalvage.ReadEntry(open.File!, directory, place);
    }
}
