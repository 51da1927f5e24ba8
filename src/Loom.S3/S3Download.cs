using Amazon.S3.Model;

namespace Loom.S3;

/// <summary>
/// A stream over the body of an object, which can only be read asynchronously. The timeout applies to each read.
/// </summary>
/// <remarks>
/// After a broken connection it asks for the rest of the same version of the object, with backoff. When it gives up, it
/// reports an I/O error, so that this is not mistaken for a damaged backup.
/// </remarks>
internal sealed class S3Download(S3Connection connection, GetObjectRequest request) : Stream
{
    private const int BufferBytes = 256 << 10;

    // The pauses double, and together last 32 s. Each byte that arrives starts the count anew.
    private const int MaxRetries = 7;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    private readonly string what = $"read {request.Key}";
    private GetObjectResponse? response;
    private (string? Tag, long Length) version;
    private long receivedBytes;

    // A read that has timed out may still write to its buffer. So it never gets the caller's memory, and each response
    // has a buffer of its own.
    private byte[] received = [];
    private ReadOnlyMemory<byte> unread;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Whether a new request can continue. Without an ETag, nothing proves that it gets the same version.</summary>
    private bool CanResume => receivedBytes == 0 || !string.IsNullOrEmpty(version.Tag);

    /// <summary>Sends the request, and returns when the headers of the response have arrived.</summary>
    public static async Task<Stream> OpenAsync(
        S3Connection connection,
        GetObjectRequest request,
        CancellationToken cancellationToken
    )
    {
        S3Download download = new(connection, request);
        await download.RetryAsync(download.RequestAsync, cancellationToken).ConfigureAwait(false);
        return download;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (unread.IsEmpty)
        {
            await RetryAsync(ReceiveAsync, cancellationToken).ConfigureAwait(false);
        }

        int count = Math.Min(unread.Length, buffer.Length);
        unread[..count].CopyTo(buffer);
        unread = unread[count..];
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("A synchronous download would block the thread. Use ReadAsync or CopyToAsync.");

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            response?.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task RetryAsync(Func<CancellationToken, Task> step, CancellationToken cancellationToken)
    {
        for (int retries = 0; ; retries++)
        {
            try
            {
                await step(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (S3Exception failure) when (failure.IsTransient && retries < MaxRetries && CanResume)
            {
                response?.Dispose();
                response = null;
            }

            await Task.Delay(FirstPause * (1 << retries), cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task ReceiveAsync(CancellationToken cancellationToken)
    {
        if (receivedBytes == version.Length)
        {
            return;
        }

        if (response is null)
        {
            await RequestAsync(cancellationToken).ConfigureAwait(false);
        }

        Stream body = response!.ResponseStream;
        byte[] buffer = received;
        int count = await connection
            .CallAsync(what, (_, token) => body.ReadAsync(buffer, token).AsTask(), cancellationToken)
            .ConfigureAwait(false);
        if (count == 0 && receivedBytes < version.Length)
        {
            throw new S3Exception($"The storage could not {what}: the response has ended early. Check the network.")
            {
                IsTransient = true,
            };
        }

        receivedBytes += count;
        unread = buffer.AsMemory(0, count);
    }

    /// <summary>Asks for the object, or for the bytes that are still missing.</summary>
    private async Task RequestAsync(CancellationToken cancellationToken)
    {
        GetObjectRequest next = new()
        {
            BucketName = request.BucketName,
            Key = request.Key,
            EtagToMatch = request.EtagToMatch,
            ByteRange = receivedBytes == 0 ? request.ByteRange : new ByteRange(receivedBytes, version.Length - 1),
        };
        response = await connection
            .CallAsync(what, (s3, token) => s3.GetObjectAsync(next, token), cancellationToken)
            .ConfigureAwait(false);
        received = new byte[response.ContentLength is > 0 and < BufferBytes ? response.ContentLength : BufferBytes];
        if (receivedBytes == 0)
        {
            // The SDK reports an unknown length as 0 or -1. Such a body is read to its end, and cannot be resumed.
            version = response.ContentLength > 0 ? (response.ETag, response.ContentLength) : (null, -1);
            return;
        }

        // We compare the ETag ourselves, because not every server honors If-Match, or a range.
        string range = FormattableString.Invariant($"bytes {receivedBytes}-{version.Length - 1}/");
        if (response.ETag != version.Tag || response.ContentRange?.StartsWith(range, StringComparison.Ordinal) != true)
        {
            response.Dispose();
            response = null;
            throw new S3Exception(
                $"The storage could not {what}: after a broken connection, the server has not sent the rest of the same object. Try again."
            );
        }
    }
}
