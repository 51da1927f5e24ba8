using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Remembers enough about each peer to notice when that peer comes back with an out-of-date directory, for example from
/// an old disk image. Such a peer has lost votes or acknowledged entries, and must be refused (rule E1).
/// <code>
/// u32 magic "LMPM" | u16 version = 1 | u16 count | u32 CRC-32C of all but itself
/// for each peer: u64 id | u64 incarnation | u64 starts | u64 process
/// </code>
/// </summary>
/// <remarks>
/// <para>For each peer it keeps the number of starts, the last process, and the highest committed index that the peer
/// has flushed. An old copy reports fewer starts, or lacks the remembered process among its earlier ones. A directory
/// that has lost the end of its log reports a last index below the acknowledged one.</para>
/// <para>The starts and processes are stored in the file DIRECTORY/peers. If that file is lost, the member only detects
/// less. The class is not thread-safe.</para>
/// </remarks>
internal sealed class PeerMemory
{
    public const string FileName = "peers";
    private const int RowBytes = 32;
    private const int MaxPeers = 64;

    // "LMPM"
    private static readonly SmallFileFormat Format = new(0x4D504D4C, version: 1);

    private readonly SortedDictionary<MemberId, Remembered> peers = [];
    private bool isUnwritten;

    /// <summary>The last start of each peer that this member has seen.</summary>
    public IEnumerable<RaftStart> Met =>
        peers.Select(peer => new RaftStart
        {
            Member = peer.Key,
            Incarnation = peer.Value.Incarnation,
            Number = (long)peer.Value.Starts,
            Process = peer.Value.Process,
        });

    /// <summary>
    /// Checks the handshake of a formed peer against the starts and the acknowledged entries that this member remembers
    /// of it. Returns the reason why its directory must be out of date, or null if there is none.
    /// </summary>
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
        // Compare the logs only for a new process. The handshake of a running one may be older than what it has
        // acknowledged since.
        return theirs.Process != known.Process && theirs.LastIndex < known.Acknowledged
            ? $"its log ends at entry {theirs.LastIndex}, and it had acknowledged entry {known.Acknowledged}: it is an old copy, or has lost its end"
            : null;
    }

    /// <summary>
    /// Returns whether the peer names another process for one of its earlier starts than this member remembers. That
    /// reveals an old copy of its data directory which was started often enough to pass the count. If the remembered
    /// start is too far back for the peer's list, only the count is checked.
    /// </summary>
    private static bool IsOfAnotherLine(PeerHello theirs, Remembered known)
    {
        return new StartCount(theirs.Starts, theirs.Earlier).ProcessOf(known.Starts) is { } process
            && process != known.Process;
    }

    /// <summary>
    /// Remembers the start of a formed peer that was accepted. Returns true if that start is new, so the file must be
    /// written.
    /// </summary>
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
    /// Remembers that the peer has flushed a committed entry, which no later leader can take from it. Returns true if
    /// the index is higher than the remembered one.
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
    /// Remembers that the peer has lost entries, so that its next handshake is refused whatever it says. Returns true
    /// if that was not known yet.
    /// </summary>
    public bool Forgot(MemberId peer) => Acknowledged(peer, long.MaxValue);

    /// <summary>
    /// Returns the new content of the file DIRECTORY/peers, or null if no new start of a peer was learned since the
    /// last call.
    /// </summary>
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
    /// Reads what this member remembers of its peers from DIRECTORY/peers. If that file is missing, damaged or of
    /// another version, the result is empty. In the last two cases, <paramref name="trouble"/> says so.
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
