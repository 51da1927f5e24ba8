using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Who this data directory is (E1): the file DIRECTORY/cluster. Written once before the member first responds to a peer,
/// and once more when its cluster is formed.
/// <code>
/// u32 magic "LMID" | u16 version = 3 | u16 length of all that follows the checksum | u32 CRC-32C of all but itself
/// u64 member id | u64 incarnation | u64 cluster id (0: not formed) | u64 hash of the initial configuration (0: not
/// formed) | str name | str token | u64 origin str = u16 length + UTF-8; all integers little-endian
/// </code>
/// Its version is that of the whole directory: it is read first, and another one is refused before anything is written.
/// </summary>
/// <param name="Id">Never zero.</param>
/// <param name="Incarnation">Random number drawn when the directory was made, pinned in the configuration.</param>
/// <param name="Name">The member's name.</param>
/// <param name="Token">Token of the cluster it belongs to.</param>
/// <param name="ClusterId">Hash of the initial configuration and the token (N5); 0 until the cluster is formed.</param>
/// <param name="ConfigurationHash">Hash of the initial configuration; 0 until the cluster is formed.</param>
/// <param name="Origin">From which backup its cluster begins (<see cref="RestoredFile"/>); 0: from nothing.</param>
internal sealed record MemberIdentity(
    MemberId Id,
    ulong Incarnation,
    string Name,
    string Token,
    ulong ClusterId,
    ulong ConfigurationHash,
    ulong Origin = 0
)
{
    public const string FileName = "cluster";

    // "LMID"
    private static readonly SmallFileFormat Format = new(
        0x44494D4C,
        version: 3,
        "This directory cannot prove which member it was, so it must not vote: move it away and let the member join again with an empty one."
    );

    /// <summary>
    /// True once the initial configuration is agreed and its log made. Before that the member neither votes nor
    /// campaigns (N5).
    /// </summary>
    public bool IsFormed => ClusterId != 0;

    /// <summary>
    /// E1: a directory that the configuration pins for another life never votes. One that is in no configuration of its
    /// own log may: it cannot be a stranger, for the others let only members in, and it may have missed that it was
    /// made a voter (E4).
    /// </summary>
    public bool MayVoteIn(Configuration configuration) =>
        configuration.Find(Id) is not { } self || self.Incarnation == Incarnation;

    /// <summary>The identity in a data directory, or null in one that never had any.</summary>
    /// <exception cref="CorruptionException">The file is damaged.</exception>
    /// <exception cref="RaftException">CannotOpen: another format.</exception>
    public static MemberIdentity? Read(IFileSystem files, string directory)
    {
        string path = $"{directory}/{FileName}";
        return SmallFile.Read(files, path, SmallFileFormat.HeadBytes + ushort.MaxValue + 1) is { } bytes
            ? Format.Open(path, bytes, (ref reader) => Decode(ref reader, SmallFileFormat.ExtraOf(bytes)))
            : null;
    }

    /// <summary>What is wrong with a directory that holds something of a member, but not whose.</summary>
    public static CorruptionException Missing(string directory) =>
        Format.Damage($"{directory}/{FileName}", 0, "it is missing");

    /// <summary>Replaces the file atomically; durable on return. A crash leaves the old one or the new one.</summary>
    public void Write(IFileSystem files, string directory) => SmallFile.Replace(files, directory, FileName, Encode());

    /// <summary>
    /// Refuses a directory that belongs to another cluster. Only what a used directory cannot take over is checked;
    /// other flags are ignored (N5).
    /// </summary>
    /// <exception cref="RaftException">CannotOpen.</exception>
    public void RequireToken(string directory, string token)
    {
        if (!string.Equals(Token, token, StringComparison.Ordinal))
        {
            throw RaftException.CannotOpen(
                $"The data directory {directory} belongs to member {Name} of a cluster with the token \"{Token}\", not \"{token}\". "
                    + "Start it with that token, or choose another directory."
            );
        }
    }

    private byte[] Encode()
    {
        WireWriter writer = new();
        writer.UInt64(Id.Value);
        writer.UInt64(Incarnation);
        writer.UInt64(ClusterId);
        writer.UInt64(ConfigurationHash);
        writer.ShortText(Name);
        writer.ShortText(Token);
        writer.UInt64(Origin);
        return Format.Seal(writer.Written, extra: writer.Length);
    }

    private static MemberIdentity Decode(ref WireReader reader, int length)
    {
        bool isWhole = reader.Remaining == length;
        (MemberId id, ulong incarnation) = (new MemberId(reader.UInt64()), reader.UInt64());
        (ulong cluster, ulong hash) = (reader.UInt64(), reader.UInt64());
        (string name, string token) = (reader.ShortText(), reader.ShortText());
        MemberIdentity identity = new(id, incarnation, name, token, cluster, hash, reader.UInt64());
        return isWhole && !id.IsNone ? identity : throw new WireException("its fields contradict each other");
    }
}
