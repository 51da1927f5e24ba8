using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The file DIRECTORY/starts, which records how often a formed member was started, and by which processes. Each process
/// raises and flushes the count before its first handshake. Peers remember the last start that they saw, so they can
/// detect an old copy of the directory (rule E1).
/// <code>
/// u32 magic "LMST" | u16 version = 2 | u16 zero | u32 CRC-32C of all but itself
/// u64 member id | u64 incarnation | u64 starts
/// 64 x u64 process of each of the last starts, the latest first, or zero if there was none
/// </code>
/// </summary>
internal static class StartCounter
{
    public const string FileName = "starts";
    private const int MaxProcesses = StartCount.MaxEarlier + 1;
    private const int BodyBytes = (3 + MaxProcesses) * 8;

    // "LMST"
    private static readonly SmallFileFormat Format = new(
        0x54534D4C,
        version: 2,
        "This directory cannot prove how old it is, so it must not vote: move it away and let the member join again with an empty one."
    );

    /// <summary>
    /// Durably records a start by <paramref name="process"/>, which is a random number other than zero. A missing file
    /// counts as no earlier start, and peers that remember one will then refuse the member.
    /// </summary>
    /// <exception cref="CorruptionException">The file is damaged, or is another directory's.</exception>
    /// <exception cref="RaftException">CannotOpen: the file has another format.</exception>
    public static StartCount Raise(IFileSystem files, string directory, MemberIdentity identity, ulong process)
    {
        (StartCount before, ulong last) = Read(files, directory, identity);
        StartCount now = before.Next(last);
        WireWriter writer = new();
        writer.UInt64(identity.Id.Value);
        writer.UInt64(identity.Incarnation);
        writer.UInt64(now.Starts);
        foreach (ulong one in now.Earlier.Prepend(process))
        {
            writer.UInt64(one);
        }
        writer.Reserve(BodyBytes - writer.Length).Clear();
        SmallFile.Exchange(files, directory, FileName, Format.Seal(writer.Written));
        return now;
    }

    /// <summary>
    /// Reads from DIRECTORY/starts how often the member was started so far, and the random number of the last start's
    /// process.
    /// </summary>
    /// <exception cref="CorruptionException">The file is damaged, or is another directory's.</exception>
    /// <exception cref="RaftException">CannotOpen: the file has another format.</exception>
    public static (StartCount Starts, ulong Last) Read(IFileSystem files, string directory, MemberIdentity identity)
    {
        if (SmallFile.PathOfExchanged(files, directory, FileName) is not { } path)
        {
            return (StartCount.None, 0);
        }
        byte[]? bytes = SmallFile.Read(files, path, SmallFileFormat.HeadBytes + BodyBytes + 1);
        return Format.Open(path, bytes, (ref reader) => Decode(ref reader, identity));
    }

    private static (StartCount, ulong) Decode(ref WireReader reader, MemberIdentity identity)
    {
        if (reader.UInt64() != identity.Id.Value || reader.UInt64() != identity.Incarnation)
        {
            throw new WireException("it was written in another directory");
        }
        ulong starts = reader.UInt64();
        if (starts == 0)
        {
            throw new WireException("it was written by a start and counts none");
        }
        ulong[] processes = new ulong[MaxProcesses];
        for (int i = 0; i < processes.Length; i++)
        {
            processes[i] = reader.UInt64();
        }
        return (new StartCount(starts, processes[1..(int)Math.Min(starts, MaxProcesses)]), processes[0]);
    }
}
