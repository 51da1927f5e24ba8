using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The file DIRECTORY/cluster, which says which member of which cluster this directory is (rule E1). It is written
/// before the member first responds to a peer, and again when its cluster is formed.
/// <code>
/// u32 magic "LMID" | u16 version = feature level + 2 | u16 length of all after the checksum | u32 CRC-32C of all but itself
/// u64 member id | u64 incarnation | u64 cluster id | u64 hash of the initial configuration
/// str name | str token | u64 origin
/// (str is a u16 length and UTF-8; all integers are little-endian)
/// </code>
/// </summary>
/// <remarks>
/// The version of this file is that of the whole directory, and rises with the cluster's feature level. Every version of
/// Loom reads this file first, so even Loom 0.9 refuses a directory of a later level before it writes anything.
/// </remarks>
/// <param name="Id">The member's id, which is never zero.</param>
/// <param name="Incarnation">A random number that was drawn when the directory was created. The configuration records
/// (pins) it, so that another directory cannot vote under this id.</param>
/// <param name="Name">The member's name.</param>
/// <param name="Token">The token of the cluster to which the member belongs.</param>
/// <param name="ClusterId">A hash of the initial configuration and the token, or 0 until the cluster is formed
/// (rule N5).</param>
/// <param name="ConfigurationHash">A hash of the initial configuration, or 0 until the cluster is formed.</param>
/// <param name="Origin">Identifies the backup from which the cluster started (<see cref="RestoredFile"/>), or is 0 if
/// it started empty.</param>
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

    private const int VersionAboveLevel = 2;

    /// <summary>The highest feature level whose formats the directory may hold.</summary>
    public int Level { get; init; } = FeatureLevel.First;

    /// <summary>
    /// True once the initial configuration is agreed and the log is created. Before that, the member neither votes nor
    /// campaigns (rule N5).
    /// </summary>
    public bool IsFormed => ClusterId != 0;

    /// <summary>
    /// Returns false if the configuration records another data directory for this member's id, because this directory
    /// may then lack that member's votes (rule E1).
    /// </summary>
    /// <remarks>
    /// A member that is not in the configuration at all may vote. It cannot be a stranger, because the others accept
    /// only members, and it may have missed the entry that made it a voter (rule E4).
    /// </remarks>
    public bool MayVoteIn(Configuration configuration) =>
        configuration.Find(Id) is not { } self || self.Incarnation == Incarnation;

    /// <summary>Reads the identity of a data directory. Returns null if the directory has none.</summary>
    /// <exception cref="CorruptionException">The file is damaged.</exception>
    /// <exception cref="RaftException">CannotOpen: the file has another format.</exception>
    public static MemberIdentity? Read(IFileSystem files, string directory)
    {
        string path = $"{directory}/{FileName}";
        if (SmallFile.Read(files, path, SmallFileFormat.HeadBytes + ushort.MaxValue + 1) is not { } bytes)
        {
            return null;
        }

        int level = FormatOf(FeatureLevel.First).IsIntact(bytes)
            ? Math.Max(FeatureLevel.First, SmallFileFormat.VersionOf(bytes) - VersionAboveLevel)
            : FeatureLevel.First;
        if (level > FeatureLevel.Newest)
        {
            throw OtherVersion.OfLevel(path, level);
        }

        MemberIdentity identity = FormatOf(level)
            .Open(path, bytes, (ref reader) => Decode(ref reader, SmallFileFormat.ExtraOf(bytes)));
        return identity with { Level = level };
    }

    /// <summary>Returns the error for a directory that holds a member's files, but no identity.</summary>
    public static CorruptionException Missing(string directory) =>
        FormatOf(FeatureLevel.First).Damage($"{directory}/{FileName}", 0, "it is missing");

    /// <summary>
    /// Writes this identity to the file DIRECTORY/cluster, atomically and durably. A crash leaves either the old file
    /// or the new one.
    /// </summary>
    public void Write(IFileSystem files, string directory) => SmallFile.Replace(files, directory, FileName, Encode());

    /// <summary>
    /// Throws if the directory belongs to a cluster with another token. The token is checked because a used directory
    /// cannot adopt a new one. Other flags are ignored (rule N5).
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the tokens differ.</exception>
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

    // "LMID"
    private static SmallFileFormat FormatOf(int level) =>
        new(
            0x44494D4C,
            (ushort)(level + VersionAboveLevel),
            "This directory cannot prove which member it was, so it must not vote: move it away and let the member join again with an empty one."
        );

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
        return FormatOf(Level).Seal(writer.Written, extra: writer.Length);
    }

    private static MemberIdentity Decode(ref WireReader reader, int length)
    {
        bool isWhole = reader.Remaining == length;
        MemberId id = new(reader.UInt64());
        ulong incarnation = reader.UInt64();
        ulong clusterId = reader.UInt64();
        ulong configurationHash = reader.UInt64();
        string name = reader.ShortText();
        string token = reader.ShortText();
        MemberIdentity identity = new(id, incarnation, name, token, clusterId, configurationHash, reader.UInt64());
        return isWhole && !id.IsNone ? identity : throw new WireException("its fields contradict each other");
    }
}
