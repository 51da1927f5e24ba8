using Amazon.S3.Model;

namespace Loom.S3;

/// <summary>
/// A stream over the body of an object, which can only be read asynchronously. The timeout applies to each read. A
/// broken connection is reported as an I/O error, so that it is not mistaken for a damaged backup.
/// </summary>
internal sealed class S3Download(S3Connection connection, GetObjectResponse response, string what) : Stream
{
    private const int BufferBytes = 256 << 10;

    // A read that has timed out may still write to its buffer, so it never gets the caller's memory.
    private readonly byte[] received = new byte[
        response.ContentLength is > 0 and < BufferBytes ? response.ContentLength : BufferBytes
    ];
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

    /// <summary>Sends the request, and returns when the headers of the response have arrived.</summary>
    public static async Task<Stream> OpenAsync(
        S3Connection connection,
        GetObjectRequest request,
        CancellationToken cancellationToken
    )
    {
        string what = $"read {request.Key}";
        GetObjectResponse response = await connection
            .CallAsync(what, (s3, token) => s3.GetObjectAsync(request, token), cancellationToken)
            .ConfigureAwait(false);
        return new S3Download(connection, response, what);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (unread.IsEmpty)
        {
            int got = await connection
                .CallAsync(
                    what,
                    (_, token) => response.ResponseStream.ReadAsync(received, token).AsTask(),
                    cancellationToken
                )
                .ConfigureAwait(false);
            unread = received.AsMemory(0, got);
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
            response.Dispose();
        }

        base.Dispose(disposing);
    }
}
