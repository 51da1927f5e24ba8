using System.Buffers.Binary;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// How often a formed member was started, and by which processes: the file DIRECTORY/starts, raised and flushed before
/// the first hello of each process. Peers remember the last of them that they met, so an old copy of a directory is
/// found out (E1).
/// <code>
/// u32 magic "LMST" | u16 version = 2 | u16 zero | u32 CRC-32C of all but itself | u64 member id | u64 incarnation |
/// u64 starts | 64 x u64 process of each of the last starts, the latest first; zero: none
/// </code>
/// </summary>
internal static class StartCounter
{
    public const string FileName = "starts";
    private const uint Magic = 0x54534D4C; // "LMST"
    private const ushort Version = 2;
    private const int HeadBytes = 12;
    private const int ProcessesAt = 36;
    private const int MaxProcesses = StartCount.MaxEarlier + 1;
    private const int Bytes = ProcessesAt + MaxProcesses * 8;

    /// <summary>
    /// Counts this start of <paramref name="process"/>, a random number and not zero; durable on return. A missing file
    /// counts as none: then the peers know better.
    /// </summary>
    /// <exception cref="CorruptionException">The file is damaged, or is another directory's.</exception>
    /// <exception cref="RaftException">CannotOpen: another format.</exception>
    public static StartCount Raise(IFileSystem files, string directory, MemberIdentity identity, ulong process)
    {
        (StartCount before, ulong last) = Read(files, directory, identity);
        StartCount now = before.Next(last);
        byte[] bytes = new byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(12), identity.Id.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(20), identity.Incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(28), now.Starts);
        Span<byte> at = bytes.AsSpan(ProcessesAt);
        foreach (ulong one in now.Earlier.Prepend(process))
        {
            BinaryPrimitives.WriteUInt64LittleEndian(at, one);
            at = at[8..];
        }
        SmallFile.Exchange(files, directory, FileName, SmallFile.Seal(bytes, Magic, Version));
        return now;
    }

    /// <summary>The starts so far, and the process of the last of them.</summary>
    /// <exception cref="CorruptionException">The file is damaged, or is another directory's.</exception>
    /// <exception cref="RaftException">CannotOpen: another format.</exception>
    public static (StartCount Starts, ulong Last) Read(IFileSystem files, string directory, MemberIdentity identity)
    {
        if (SmallFile.PathOfExchanged(files, directory, FileName) is not { } path)
        {
            return (StartCount.None, 0);
        }
        ReadOnlySpan<byte> read = SmallFile.Read(files, path, Bytes + 1);
        if (!SmallFile.IsIntact(read, Magic))
        {
            throw Damage(path, 0, "its checksum does not match");
        }
        SmallFile.RequireVersion(path, read, Version);
        if (read.Length != Bytes)
        {
            throw Damage(path, HeadBytes, "it is not as long as it should be");
        }
        if (
            BinaryPrimitives.ReadUInt64LittleEndian(read[12..]) != identity.Id.Value
            || BinaryPrimitives.ReadUInt64LittleEndian(read[20..]) != identity.Incarnation
        )
        {
            throw Damage(path, 12, "it was written in another directory");
        }
        ulong starts = BinaryPrimitives.ReadUInt64LittleEndian(read[28..]);
        if (starts == 0)
        {
            throw Damage(path, 28, "it was written by a start and counts none");
        }
        ulong[] processes = new ulong[(int)Math.Min(starts, MaxProcesses)];
        for (int i = 0; i < processes.Length; i++)
        {
            processes[i] = BinaryPrimitives.ReadUInt64LittleEndian(read[(ProcessesAt + i * 8)..]);
        }
        return (new StartCount(starts, processes[1..]), processes[0]);
    }

    private static CorruptionException Damage(string path, long offset, string what) =>
        new(
            path,
            offset,
            what,
            "This directory cannot prove how old it is, so it must not vote: move it away and let the member join again with an empty one."
        );
}
