using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Wraps the body of a response, so that a client that stops reading cannot hold a large response in memory for ever.
/// </summary>
/// <remarks>
/// <para>If a large response were written at once it would only wait, and nothing would tell a slow client from one
/// that reads nothing. So all beyond the first 256 KiB is kept back, and goes to the server in pieces. The client has a
/// timeout for each piece, after which the server resets the stream.</para>
/// <para>As with every pipe, there is one writer at a time. gRPC completes a response from another thread when a
/// deadline passes, but that touches none of the state of this class.</para>
/// </remarks>
/// <param name="body">The server's own body of the response.</param>
/// <param name="timeout">How long the client may take for each piece.</param>
internal sealed class PacedResponse(IHttpResponseBodyFeature body, TimeSpan timeout)
    : PipeWriter,
        IHttpResponseBodyFeature
{
    // The bytes that a response may write directly, before the rest is kept back.
    private const int DirectBytes = 256 * 1024;

    // A piece is too small for the large object heap, so that it is collected soon.
    private const int PieceBytes = 64 * 1024;

    /// <summary>
    /// The size up to which a response is flushed to its client without a timeout. Most responses and events are
    /// smaller, and the server's own buffers hold them.
    /// </summary>
    public const int SmallBytes = 16 * 1024;

    private readonly PipeWriter direct = body.Writer;
    private readonly Queue<ReadOnlyMemory<byte>> pieces = new(0);
    private byte[]? last;
    private int used;
    private long kept;
    private long written;

    public PipeWriter Writer => this;

    public Stream Stream => body.Stream;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => direct.UnflushedBytes + kept + used;

    /// <summary>
    /// True if no bytes of the response wait in this class's buffers, and so little was written that the flush needs no
    /// timeout.
    /// </summary>
    public bool IsSmall => last is null && written <= SmallBytes;

    public override Memory<byte> GetMemory(int sizeHint = 0) =>
        IsKept(sizeHint) ? last.AsMemory(used) : direct.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) =>
        IsKept(sizeHint) ? last.AsSpan(used) : direct.GetSpan(sizeHint);

    public override void Advance(int bytes)
    {
        if (last is not null)
        {
            used += bytes;
            return;
        }

        direct.Advance(bytes);
        written += bytes;
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (!IsSmall)
        {
            return FlushInPiecesAsync(cancellationToken);
        }

        written = 0;
        return direct.FlushAsync(cancellationToken);
    }

    /// <summary>
    /// Writes bytes straight to the response, without splitting them into pieces that each have a timeout. The JSON
    /// gateway uses it for a message of a stream, which must stay one HTTP chunk.
    /// </summary>
    public override ValueTask<FlushResult> WriteAsync(
        ReadOnlyMemory<byte> source,
        CancellationToken cancellationToken = default
    ) => direct.WriteAsync(source, cancellationToken);

    /// <summary>
    /// Sends the rest of a large response, piece by piece, when the gRPC call has ended. It waits until the client has
    /// received all of it, or has taken too long for one piece.
    /// </summary>
    public async Task FinishAsync(CancellationToken aborted)
    {
        if (IsSmall)
        {
            return;
        }

        try
        {
            await FlushInPiecesAsync(aborted);
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or IOException or InvalidOperationException)
        {
            // The client has gone, or the deadline has ended the response.
        }
    }

    public override void CancelPendingFlush() => direct.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => direct.Complete(exception);

    public Task CompleteAsync() => body.CompleteAsync();

    public void DisableBuffering() => body.DisableBuffering();

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        body.SendFileAsync(path, offset, count, cancellationToken);

    public Task StartAsync(CancellationToken cancellationToken = default) => body.StartAsync(cancellationToken);

    /// <summary>
    /// Returns whether the next bytes of the response are buffered here, to be sent later in pieces, instead of written
    /// directly. If so, it makes room for <paramref name="sizeHint"/> bytes in the last buffer.
    /// </summary>
    private bool IsKept(int sizeHint)
    {
        if (last is null && written < DirectBytes)
        {
            return false;
        }

        if (last is null || last.Length - used < Math.Max(1, sizeHint))
        {
            CloseLast();
            last = GC.AllocateUninitializedArray<byte>(Math.Max(PieceBytes, sizeHint));
        }

        return true;
    }

    private void CloseLast()
    {
        if (used > 0)
        {
            pieces.Enqueue(last.AsMemory(0, used));
            kept += used;
        }

        last = null;
        used = 0;
    }

    private async ValueTask<FlushResult> FlushInPiecesAsync(CancellationToken cancellationToken)
    {
        CloseLast();
        written = 0;
        try
        {
            FlushResult result = await FlushPieceAsync(cancellationToken);
            while (!result.IsCompleted && !result.IsCanceled && pieces.TryDequeue(out ReadOnlyMemory<byte> piece))
            {
                kept -= piece.Length;

                // Let other work go first. A client that reads fast would hold this pool thread until the end, and a
                // machine with two cores has only two of them.
                await Task.Yield();
                direct.Write(piece.Span);
                result = await FlushPieceAsync(cancellationToken);
            }

            return result;
        }
        finally
        {
            // Drop the pieces of a client that has gone. The server reuses a stream's objects for the next stream, and
            // would keep the rest of the response alive with them.
            pieces.Clear();
            kept = 0;
        }
    }

    private async ValueTask<FlushResult> FlushPieceAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource time = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        time.CancelAfter(timeout);
        try
        {
            return await direct.FlushAsync(time.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // On the timeout the server has reset the stream, or closed the HTTP/1.1 connection, so the reader is gone.
            return new FlushResult(isCanceled: false, isCompleted: true);
        }
    }
}
