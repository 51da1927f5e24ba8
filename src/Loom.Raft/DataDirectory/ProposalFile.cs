using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The file DIRECTORY/proposal, with the initial configuration that this directory has agreed to and may have announced
/// to its peers (rules E1 and N5). Only a proposal with a smaller cluster id replaces it. It has no meaning once the
/// identity says that the cluster is formed.
/// <code>
/// u32 magic "LMPR" | u16 version = 1 | u16 zero | u32 CRC-32C of all but itself
/// u64 id of the cluster that it would form | bytes of ConfigurationCodec
/// </code>
/// </summary>
internal static class ProposalFile
{
    public const string FileName = "proposal";
    private const int MaxBytes = 1024 * 1024;

    // "LMPR"
    private static readonly SmallFileFormat Format = new(
        0x52504D4C,
        version: 1,
        "This directory cannot prove what it has agreed to, so it must not vote: move it away and let the member join again with an empty one."
    );

    /// <summary>Reads the proposal of a data directory. Returns null if the directory has none.</summary>
    /// <exception cref="CorruptionException">The file is damaged, or is another directory's.</exception>
    /// <exception cref="RaftException">CannotOpen: the file has another format.</exception>
    public static Configuration? Read(IFileSystem files, string directory, MemberIdentity identity)
    {
        string path = $"{directory}/{FileName}";
        return SmallFile.Read(files, path, MaxBytes) is { } bytes ? Decode(path, bytes, identity) : null;
    }

    /// <summary>
    /// Writes a proposed initial configuration to the file DIRECTORY/proposal, atomically and durably. A crash leaves
    /// either the old file or the new one.
    /// </summary>
    public static void Write(IFileSystem files, string directory, MemberIdentity identity, Configuration proposal)
    {
        WireWriter writer = new();
        writer.UInt64(InitialConfiguration.ClusterId(proposal, identity.Token, identity.Origin));
        writer.Bytes(ConfigurationCodec.Encode(proposal));
        SmallFile.Replace(files, directory, FileName, Format.Seal(writer.Written));
    }

    private static Configuration Decode(string path, byte[] bytes, MemberIdentity identity)
    {
        (ulong cluster, Configuration proposal) = Format.Open(path, bytes, static (ref reader) =>
            (reader.UInt64(), ConfigurationCodec.Decode(reader.TakeRest()))
        );
        bool ours =
            proposal.Find(identity.Id)?.Incarnation == identity.Incarnation
            && InitialConfiguration.ClusterId(proposal, identity.Token, identity.Origin) == cluster;
        return ours
            ? proposal
            : throw Format.Damage(path, SmallFileFormat.HeadBytes, "it was made in another directory");
    }
}
