using Amazon.S3.Model;
using Loom.Platform;
using Loom.Store.Model;

namespace Loom.S3;

/// <summary>
/// Uploads NAME.part, with one piece in memory. S3 cannot rename, so the server copies the tested object to its name.
/// </summary>
internal sealed class S3Part(
    LoomS3Storage storage,
    S3Connection connection,
    string name,
    bool overwrite,
    CancellationToken cancellationToken
) : BackupPart
{
    // What cannot be removed in this time is removed by the next backup.
    private static readonly TimeSpan CleanupTimeout = TimeSpan.FromSeconds(5);

    private readonly string key = storage.KeyOf(name + Suffix);
    private byte[] piece = new byte[S3Upload.PieceBytes];
    private int filled;
    private long length;
    private uint checksum;

    // The upload that is not completed: first that of the part, then that of the copy.
    private S3Upload? upload;

    // Of the completed part. Reads and the copy ask for it, so that no other writer's bytes get the name.
    private string? tag;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            if (filled == piece.Length)
            {
                Send();
            }

            int count = Math.Min(piece.Length - filled, buffer.Length);
            buffer[..count].CopyTo(piece.AsSpan(filled));
            filled += count;
            buffer = buffer[count..];
        }
    }

    public override BackupSource Complete()
    {
        Send();
        (tag, upload, piece) = (upload!.Complete(), null, []);
        return new BackupSource(storage.PathOf(name + Suffix), Download, () => length);
    }

    public override void Publish()
    {
        upload = new S3Upload(connection, storage.KeyOf(name), cancellationToken);
        if (!TryCopy(upload))
        {
            upload.Abort(cancellationToken);
            upload = new S3Upload(connection, storage.KeyOf(name), cancellationToken);
            Relay(upload);
        }

        // A condition on the copy would be simpler, but SeaweedFS 4.18 refuses it for the object of a multipart upload.
        if (storage.Head(name + Suffix, cancellationToken).ETag.Trim('"') != tag!.Trim('"'))
        {
            throw new S3Exception(
                $"Another program has replaced {key} after its test. Save one backup of a name at a time."
            );
        }

        storage.RequireFree(name, overwrite, cancellationToken);
        _ = upload.Complete();
        upload = null;

        // A server that copies wrongly must not push the older backups out.
        if (PublishedLength() is long copied && copied != length)
        {
            storage.Delete(name, cancellationToken);
            throw new S3Exception(
                $"The server's copy of {key} has {copied} bytes in place of {length}, so {name} was deleted. Check the server."
            );
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            CleanUp();
        }

        base.Dispose(disposing);
    }

    private S3Download Download() =>
        new(
            connection,
            new GetObjectRequest
            {
                BucketName = connection.Url.Bucket,
                Key = key,
                EtagToMatch = tag,
            },
            cancellationToken
        );

    private bool TryCopy(S3Upload target)
    {
        for (long from = 0; from < length; from += S3Upload.PieceBytes)
        {
            if (!target.TryCopy(key, from, Math.Min(S3Upload.PieceBytes, length - from)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>For a server that cannot copy, such as rclone: the tested object goes through this process once more.</summary>
    private void Relay(S3Upload target)
    {
        using S3Download source = Download();
        byte[] bytes = new byte[S3Upload.PieceBytes];
        uint relayed = 0;
        while (source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) is > 0 and int count)
        {
            relayed = Crc32C.Continue(relayed, bytes.AsSpan(0, count));
            target.Send(bytes, count);
        }

        if (relayed != checksum)
        {
            throw new S3Exception($"{key} has changed after its test. Check the server and the network.");
        }
    }

    private long PublishedLength()
    {
        try
        {
            return storage.LengthOf(name, cancellationToken);
        }
        catch (S3Exception exception)
        {
            throw new S3Exception(
                $"{name} was written, in place of any object of that name, but its length is not checked. Test it with loom backup test. {exception.Message}"
            );
        }
    }

    private void Send()
    {
        upload ??= new S3Upload(connection, key, cancellationToken);
        upload.Send(piece, filled);
        checksum = Crc32C.Continue(checksum, piece.AsSpan(0, filled));
        (length, filled) = (length + filled, 0);
    }

    /// <summary>It also runs after a cancellation. Its failure must not hide the outcome of the backup.</summary>
    private void CleanUp()
    {
        using CancellationTokenSource limit = new(CleanupTimeout);
        try
        {
            upload?.Abort(limit.Token);
            if (tag is not null)
            {
                storage.Delete(name + Suffix, limit.Token);
            }
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // The rest is listed by ListParts.
        }

        (upload, tag) = (null, null);
    }
}
