using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Reads the log of a member that is not running. It sees the same entries as a start would, but changes no file. The
/// caller must have locked the data directory.
/// </summary>
internal sealed class StoredLog : IStoredLog
{
    private readonly LogScan scan;
    private readonly SegmentReader reader;

    /// <summary>
    /// The intact entries after the point up to which the log is known to be flushed. They count, because a start would
    /// write them again and keep them.
    /// </summary>
    private readonly Entry[] unproven;

    private StoredLog(LogIdentity identity, LogScan scan, SegmentReader reader)
    {
        Identity = identity;
        this.scan = scan;
        this.reader = reader;
        unproven =
        [
            .. scan
                .Unproven.Where(record => record.Kind == RecordKind.Entry)
                .Select(record => LogRecordCodec.ReadEntry(record.Payload)),
        ];
        scan.AcceptUnproven(scan.End);
        Configurations = State.DecodeConfigurations();
    }

    public LogIdentity Identity { get; }

    public StreamState State => scan.Content.State;

    public IReadOnlyList<ConfigurationAt> Configurations { get; }

    /// <summary>
    /// Opens a log and verifies all of it. If <paramref name="identity"/> is null, the log of any member is accepted.
    /// </summary>
    /// <exception cref="CorruptionException">A flushed record is damaged, or a file is missing.</exception>
    /// <exception cref="RaftException">CannotOpen: the files are another member's, or of a newer format.</exception>
    public static StoredLog Open(IFileSystem files, string directory, LogIdentity? identity)
    {
        using SyncedEnd synced = SyncedEnd.Open(files, directory, identity, toWrite: false);
        LogIdentity whose = synced.Identity!.Value;
        LogScan scan = LogScan.Read(files, directory, whose, synced.Position, new DurableLogOptions().IndexStrideBytes);
        return new StoredLog(whose, scan, new SegmentReader(files, directory, scan.Content.Index));
    }

    public IReadOnlyList<Entry> Read(long from, long to, long maxBytes)
    {
        long firstUnproven = unproven.Length == 0 ? long.MaxValue : unproven[0].Index;
        if (from >= firstUnproven)
        {
            return [.. unproven.Where(entry => entry.Index >= from && entry.Index <= to)];
        }

        List<Entry> entries = [];
        reader.Read(from, Math.Min(to, firstUnproven - 1), ref maxBytes, entries);
        return entries;
    }

    public void Dispose() => reader.Dispose();
}
