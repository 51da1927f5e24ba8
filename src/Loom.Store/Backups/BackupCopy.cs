using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Model;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>Writes to a target what is read through it, so that one pass copies and verifies a backup.</summary>
internal sealed class BackupCopy(Stream source, Stream target, CancellationToken cancellationToken) : ForwardOnlyStream
{
    private const string Name = "-";

    public override bool CanRead => true;

    /// <summary>Blocks its thread until the copy is whole.</summary>
    public static LoomBackupReport Run(
        Stream source,
        Stream destination,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        using EncryptingStream? encrypting = keys?.Newest is var (id, key)
            ? new EncryptingStream(destination, key, SegmentCipher.NewHead(id))
            : null;
        try
        {
            using BackupCopy copy = new(source, encrypting ?? destination, cancellationToken);
            LoomBackupReport report = BackupInspection.Run(Name, copy, cancellationToken).Report;
            encrypting?.Complete();
            destination.Flush();
            return report with { EncryptionKeyId = keys?.Ids[^1] };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(Name, exception);
        }
    }

    // The reader of archives is synchronous, and a source from the network may not be.
    public override int Read(byte[] buffer, int offset, int count)
    {
        int read = source
            .ReadAsync(buffer.AsMemory(offset, count), cancellationToken)
            .AsTask()
            .GetAwaiter()
            .GetResult();
        target.Write(buffer, offset, read);
        return read;
    }
}
