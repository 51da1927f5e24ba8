using Amazon.S3.Model;
using Loom.Raft.Platform;

namespace Loom.S3;

/// <summary>The body of an object. Each read has the timeout. A broken connection is an I/O error, and not a damaged backup.</summary>
internal sealed class S3Download : ForwardOnlyStream
{
    private const int BufferBytes = 256 << 10;

    private readonly S3Connection connection;
    private readonly GetObjectResponse response;
    private readonly string what;
    private readonly CancellationToken cancellationToken;

    // A read that runs into the timeout may still write, so it never gets the caller's memory.
    private readonly byte[] received;
    private ReadOnlyMemory<byte> unread;

    /// <summary>Sends the request.</summary>
    public S3Download(S3Connection connection, GetObjectRequest request, CancellationToken cancellationToken)
    {
        (this.connection, this.cancellationToken, what) = (connection, cancellationToken, $"read {request.Key}");
        response = connection.Call(what, (s3, token) => s3.GetObjectAsync(request, token), cancellationToken);
        received = new byte[response.ContentLength is > 0 and < BufferBytes ? response.ContentLength : BufferBytes];
    }

    public override bool CanRead => true;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        if (unread.IsEmpty)
        {
            int got = connection.Call(
                what,
                (_, token) => response.ResponseStream.ReadAsync(received, token).AsTask(),
                cancellationToken
            );
            unread = received.AsMemory(0, got);
        }

        int count = Math.Min(unread.Length, buffer.Length);
        unread.Span[..count].CopyTo(buffer);
        unread = unread[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            response.Dispose();
        }

        base.Dispose(disposing);
    }
}
