using System.IO.Hashing;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Gathers the entries of a log that is too damaged to open, so that it can be repaired (rule L11).</summary>
/// <remarks>
/// The <see cref="LogOutline"/> says which entries the log held. Each comes from the log's own intact records, or from
/// another member's log. An entry without a copy can be dropped, with all before it, but only if a durable state
/// contains it. This class changes no file. <see cref="LogRewrite"/> writes the result.
/// </remarks>
internal sealed class DamagedLog : IStoredLog
{
    // The copies are held in memory, so a log that has lost more than this is not repaired.
    private const long MaxCopiedBytes = 512L << 20;

    private readonly IFileSystem files;
    private readonly string directory;

    /// <summary>
    /// The location of each entry's intact record in this log's own files. Its size is 0 where there is none.
    /// </summary>
    private readonly RecordPlace[] places;
    private readonly Dictionary<long, Entry> copies = [];
    private readonly Dictionary<ulong, byte[]> configurations = [];
    private (long Sequence, IFile? File) open;
    private long copiedBytes;

    /// <summary>The index up to which a durable state contains the entries, so that they may be dropped.</summary>
    private long covered;

    private DamagedLog(IFileSystem files, string directory, OutlinedEnd end)
    {
        this.files = files;
        this.directory = directory;
        Identity = end.Identity;
        State = end.Outline.State;
        LastSegment = end.Position.Sequence;
        covered = end.Outline.BaseIndex;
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

    /// <summary>The number of the newest segment from which the log has reported a batch as flushed.</summary>
    public long LastSegment { get; }

    /// <summary>The number of entries that were copied from other logs.</summary>
    public int Copied => copies.Count;

    /// <summary>The indexes of the entries that have no intact copy yet, the newest first.</summary>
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

    /// <summary>
    /// The index of the newest missing entry, or the base if none is missing. The repaired log starts after it.
    /// </summary>
    public long WholeAfter => Missing.FirstOrDefault(State.BaseIndex);

    /// <summary>
    /// The configuration in force at the index after which the repaired log starts (<see cref="WholeAfter"/>). Its
    /// bytes are empty until a copy is found.
    /// </summary>
    public StoredConfiguration FirstConfiguration
    {
        get
        {
            long first = WholeAfter;
            return Filled.Last(one => one.Index <= first);
        }
    }

    /// <summary>
    /// True if nothing that the member has acknowledged is lost: each entry has a copy or is contained in a state, and
    /// the first configuration is known.
    /// </summary>
    public bool IsRepairable => WholeAfter <= covered && FirstConfiguration.Bytes.Length > 0;

    /// <summary>The entries and configurations to ask other members for.</summary>
    public WantedEntries Wanted =>
        WantedEntries.Of(Missing, State.Terms) with
        {
            Configurations = [.. Filled.Where(one => one.Bytes.Length == 0).Select(one => one.Hash).Distinct()],
        };

    /// <summary>The configurations whose bytes were found, the oldest first.</summary>
    public IReadOnlyList<ConfigurationAt> Configurations =>
        StreamState.Decode(Filled.Where(one => one.Bytes.Length > 0));

    private IEnumerable<StoredConfiguration> Filled =>
        State.Configurations.Select(one => one with { Bytes = configurations.GetValueOrDefault(one.Hash, []) });

    /// <summary>Reads the whole log once, and finds its intact entries.</summary>
    /// <returns>The result, or null if the damage hides where the log ends, so that it cannot be repaired.</returns>
    /// <exception cref="RaftException">CannotOpen: the files are another member's, or of a newer format.</exception>
    public static DamagedLog? Examine(IFileSystem files, string directory, LogIdentity? identity) =>
        OutlinedEnd.Read(files, directory, identity) is { } end && end.IsProven(files, directory)
            ? new DamagedLog(files, directory, end)
            : null;

    /// <summary>
    /// Notes that a durable checkpoint of the state contains the entries up to an index, so the repair needs no copy of
    /// them.
    /// </summary>
    public void Cover(long index) => covered = Math.Max(covered, index);

    /// <summary>
    /// Asks another log for the missing entries, again and again until a response brings nothing new.
    /// </summary>
    /// <returns>False if the other log did not respond.</returns>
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

    /// <summary>
    /// Returns about <paramref name="maxBytes"/> of entries from a range, in which none may be missing.
    /// </summary>
    public IReadOnlyList<Entry> Read(long from, long to, long maxBytes)
    {
        List<Entry> entries = [];
        for (long index = from; index <= to && maxBytes >= 0; index++)
        {
            entries.Add(
                copies.TryGetValue(index, out Entry copy) ? copy : ReadOwn(places[index - State.BaseIndex - 1])
            );
            maxBytes -= LogRecordCodec.EntryOverheadBytes + entries[^1].Body.Length;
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
                copiedBytes += LogRecordCodec.EntryOverheadBytes + entry.Body.Length;
            }
        }
        return copies.Count + configurations.Count > before;
    }

    /// <summary>
    /// Returns whether this log had an entry with this index and term before it was damaged. An entry with another term
    /// at that index was superseded, or belongs to the uncommitted end of another member's log.
    /// </summary>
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
