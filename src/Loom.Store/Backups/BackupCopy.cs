using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>Writes to a target what is read through it, so that one pass copies and verifies a backup.</summary>
internal sealed class BackupCopy(Stream source, Stream target) : AsyncForwardStream
{
    private const string Name = "-";

    public override bool CanRead => true;

    public static async Task<LoomBackupReport> RunAsync(
        Stream source,
        Stream destination,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        using EncryptingStream? encrypting = EncryptingStream.Create(destination, keys);
        try
        {
            using BackupCopy copy = new(source, encrypting ?? destination);
            InspectedBackup backup = await BackupInspection
                .RunAsync(Name, copy, read: null, cancellationToken)
                .ConfigureAwait(false);
            if (encrypting is not null)
            {
                await encrypting.CompleteAsync(cancellationToken).ConfigureAwait(false);
            }

            await destination.FlushAsync(cancellationToken).ConfigureAwait(false);
            return backup.Report with { EncryptionKeyId = keys?.Ids[^1] };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.OfBackup(Name, exception);
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int read = await source.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        await target.WriteAsync(buffer[..read], cancellationToken).ConfigureAwait(false);
        return read;
    }
}
