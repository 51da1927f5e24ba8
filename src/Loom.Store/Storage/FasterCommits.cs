using System.Text;
using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>
/// A checkpoint manager for FASTER that keeps the metadata of a checkpoint in memory. Our own
/// <see cref="CheckpointFile"/> stores that metadata, with the checksum that FASTER's format lacks, and supplies it
/// again at recovery.
/// </summary>
/// <remarks>
/// So a commit costs FASTER no I/O on any thread, and FASTER has no files beside its log. The methods that FASTER calls
/// never throw, because its checkpoint continues only when they return.
/// </remarks>
internal sealed class FasterCommits : ICheckpointManager
{
    private readonly Lock gate = new();
    private Guid token;
    private byte[]? metadata;

    /// <summary>
    /// Prepares FASTER to recover from the checkpoint metadata in <paramref name="log"/>, and returns the id of the
    /// checkpoint that it must recover. FASTER will load its record log only from the address <paramref name="from"/>
    /// on.
    /// </summary>
    public Guid Offer(byte[] log, long from)
    {
        HybridLogRecoveryInfo info = Parse(log);
        info.beginAddress = from;
        info.headAddress = Math.Max(from, info.headAddress);
        lock (gate)
        {
            metadata = info.ToByteArray();
            return token = info.guid;
        }
    }

    /// <summary>
    /// Returns the metadata of the checkpoint that FASTER has committed under the id <paramref name="committed"/>, with
    /// <paramref name="begin"/> as the record log's first address. After a recovery, FASTER itself may know only the
    /// last part of that log.
    /// </summary>
    public byte[] Take(Guid committed, long begin)
    {
        HybridLogRecoveryInfo info;
        lock (gate)
        {
            info =
                committed == token && metadata is not null
                    ? Parse(metadata)
                    : throw new InvalidOperationException("FASTER ended a checkpoint that it did not commit");
        }

        info.beginAddress = begin;
        return info.ToByteArray();
    }

    /// <summary>
    /// Parses FASTER's metadata of a checkpoint. It drops the list of FASTER's client sessions, because Loom never
    /// resumes one.
    /// </summary>
    /// <exception cref="Exception">The bytes are not such metadata. The exception may have any type.</exception>
    public static HybridLogRecoveryInfo Parse(byte[] log)
    {
        HybridLogRecoveryInfo info = default;
        using StreamReader reader = new(new MemoryStream(log), Encoding.UTF8);
        info.Initialize(reader);

        // FASTER would carry sessions from checkpoint to checkpoint for ever, but Loom never resumes one.
        info.checkpointTokens = new();
        return info;
    }

    public void CommitLogCheckpoint(Guid logToken, byte[] commitMetadata)
    {
        lock (gate)
        {
            token = logToken;
            metadata = commitMetadata;
        }
    }

    public byte[] GetLogCheckpointMetadata(
        Guid logToken,
        DeltaLog deltaLog,
        bool scanDelta = false,
        long recoverTo = -1
    )
    {
        lock (gate)
        {
            return (logToken == token ? metadata : null)!;
        }
    }

    public IEnumerable<Guid> GetLogCheckpointTokens() => [];

    public IEnumerable<Guid> GetIndexCheckpointTokens() => [];

    public byte[] GetIndexCheckpointMetadata(Guid indexToken) => null!;

    public void InitializeIndexCheckpoint(Guid indexToken) { }

    public void InitializeLogCheckpoint(Guid logToken) { }

    public void CommitIndexCheckpoint(Guid indexToken, byte[] commitMetadata) { }

    public void CommitLogIncrementalCheckpoint(
        Guid logToken,
        long version,
        byte[] commitMetadata,
        DeltaLog deltaLog
    ) { }

    public void CheckpointVersionShift(long oldVersion, long newVersion) { }

    // Only for the other kinds of checkpoints, which are not used.
    public IDevice GetIndexDevice(Guid indexToken) => null!;

    public IDevice GetSnapshotLogDevice(Guid token) => null!;

    public IDevice GetSnapshotObjectLogDevice(Guid token) => null!;

    public IDevice GetDeltaLogDevice(Guid token) => null!;

    public void Purge(Guid token) { }

    public void PurgeAll() { }

    public void OnRecovery(Guid indexToken, Guid logToken) { }

    public void Dispose() { }
}
