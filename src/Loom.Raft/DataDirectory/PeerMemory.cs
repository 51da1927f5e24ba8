using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// What a member remembers of the others, so that one which has forgotten what it promised is told so (E1): how often
/// each was started, and by which process last, and up to where its log is known to hold, flushed, what is committed. A
/// directory that was restored from an old copy says a lower number of starts, or has not had the process in its
/// lineage that is remembered; one that lost the end of its log says a last index below what it had acknowledged.
/// The starts are kept in the file DIRECTORY/peers; losing it only means to notice less.
/// <code>
/// u32 magic "LMPM" | u16 version = 1 | u16 count | u32 CRC-32C of all but itself | per peer: u64 id | u64 incarnation
/// | u64 starts | u64 process
/// </code>
/// Not thread-safe.
/// </summary>
internal sealed class PeerMemory
{
    public const string FileName = "peers";
    private const int RowBytes = 32;
    private const int MaxPeers = 64;

    // "LMPM"
    private static readonly SmallFileFormat Format = new(0x4D504D4C, version: 1);

    private readonly SortedDictionary<MemberId, Remembered> peers = [];
    private bool isUnwritten;

    /// <summary>The last start that was met of each peer.</summary>
    public IEnumerable<RaftStart> Met =>
        peers.Select(peer => new RaftStart
        {
            Member = peer.Key,
            Incarnation = peer.Value.Incarnation,
            Number = (long)peer.Value.Starts,
            Process = peer.Value.Process,
        });

    /// <summary>Why a formed peer must have forgotten something, in words, or null.</summary>
    public string? Validate(PeerHello theirs)
    {
        if (!peers.TryGetValue(theirs.From, out Remembered? known) || known.Incarnation != theirs.Incarnation)
        {
            return null;
        }
        if (theirs.Starts < known.Starts || (theirs.Starts == known.Starts && theirs.Process != known.Process))
        {
            return $"its data directory says that it was started {theirs.Starts} times, and it has been started {known.Starts} times: it is an old copy";
        }
        if (IsOfAnotherLine(theirs, known))
        {
            return $"its data directory was started {theirs.Starts} times, but start {known.Starts} was not the one that was met here: it is an old copy";
        }
        if (known.Acknowledged == long.MaxValue)
        {
            return "it refused entries that it had acknowledged before: its log is an old copy, or has lost its end";
        }
        // Only at its start: what a running process says of its log may be older than what it has acknowledged since.
        return theirs.Process != known.Process && theirs.LastIndex < known.Acknowledged
            ? $"its log ends at entry {theirs.LastIndex}, and it had acknowledged entry {known.Acknowledged}: it is an old copy, or has lost its end"
            : null;
    }

    /// <summary>
    /// An old copy that was started often enough is ahead of what is remembered, but the start that is remembered was
    /// never its own. What lies too far back for the lineage is checked by its number alone.
    /// </summary>
    private static bool IsOfAnotherLine(PeerHello theirs, Remembered known)
    {
        return new StartCount(theirs.Starts, theirs.Earlier).ProcessOf(known.Starts) is { } process
            && process != known.Process;
    }

    /// <summary>A formed peer was let in. True if that is news to be written down.</summary>
    public bool Learn(PeerHello theirs)
    {
        bool same = peers.TryGetValue(theirs.From, out Remembered? known) && known.Incarnation == theirs.Incarnation;
        if (same && known!.Starts == theirs.Starts && known.Process == theirs.Process)
        {
            return false;
        }
        if (!same && peers.Count >= MaxPeers)
        {
            _ = peers.Remove(peers.Keys.First());
        }
        peers[theirs.From] = new Remembered(theirs.Incarnation, theirs.Starts, theirs.Process)
        {
            Acknowledged = same ? known!.Acknowledged : 0,
        };
        isUnwritten = true;
        return true;
    }

    /// <summary>
    /// The peer holds this entry, flushed, and it is committed: no change of leader takes it away again. True if that
    /// is news.
    /// </summary>
    public bool Acknowledged(MemberId peer, long index)
    {
        if (!peers.TryGetValue(peer, out Remembered? known) || known.Acknowledged >= index)
        {
            return false;
        }
        known.Acknowledged = index;
        return true;
    }

    /// <summary>
    /// The peer was caught: whatever its next hello says, it has forgotten something. True if that is news.
    /// </summary>
    public bool Forgot(MemberId peer) => Acknowledged(peer, long.MaxValue);

    /// <summary>The file as it should be now; null: nothing was learned since the last call.</summary>
    public byte[]? TakeUnwritten()
    {
        if (!isUnwritten)
        {
            return null;
        }
        isUnwritten = false;
        return Encode();
    }

    public byte[] Encode()
    {
        WireWriter writer = new();
        foreach ((MemberId id, Remembered known) in peers)
        {
            writer.UInt64(id.Value);
            writer.UInt64(known.Incarnation);
            writer.UInt64(known.Starts);
            writer.UInt64(known.Process);
        }
        return Format.Seal(writer.Written, extra: peers.Count);
    }

    /// <summary>
    /// What the file says; a missing, damaged or foreign one says nothing, and <paramref name="trouble"/> says why.
    /// </summary>
    public static PeerMemory Read(IFileSystem files, string directory, out string? trouble)
    {
        string path = $"{directory}/{FileName}";
        trouble = null;
        if (SmallFile.Read(files, path, SmallFileFormat.HeadBytes + MaxPeers * RowBytes + 1) is not { } bytes)
        {
            return new();
        }
        try
        {
            return Format.Open(path, bytes, (ref reader) => Decode(ref reader, SmallFileFormat.ExtraOf(bytes)));
        }
        catch (RaftException)
        {
            trouble =
                $"{path} is damaged or of another version; how often the other members were started is learned anew";
            return new();
        }
    }

    private static PeerMemory Decode(ref WireReader reader, int count)
    {
        PeerMemory memory = new();
        for (int i = 0; i < count; i++)
        {
            memory.peers[new MemberId(reader.UInt64())] = new(reader.UInt64(), reader.UInt64(), reader.UInt64());
        }
        return memory;
    }

    private sealed record Remembered(ulong Incarnation, ulong Starts, ulong Process)
    {
        public long Acknowledged { get; set; }
    }
}
