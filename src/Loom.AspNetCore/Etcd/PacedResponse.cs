using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// The body of a response, of which a large part goes to the server in pieces. For each piece the client has a time to
/// take it; when that is over, the server resets the stream. Written at once, a large response would only wait, and
/// nothing would tell a slow client from one that takes nothing.
/// </summary>
/// <remarks>
/// One writer at a time, as with every pipe. gRPC completes a response from another thread when a deadline passes; that
/// touches nothing of what is kept here.
/// </remarks>
internal sealed class PacedResponse(IHttpResponseBodyFeature body, TimeSpan timeout)
    : PipeWriter,
        IHttpResponseBodyFeature
{
    // What a response may write before the rest is kept back.
    private const int DirectBytes = 256 * 1024;

    // Below .NET's limit for large objects, so that a piece is collected soon.
    private const int PieceBytes = 64 * 1024;

    /// <summary>No time is taken for less: most responses and events are smaller, and the server's own buffers hold them.</summary>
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

    /// <summary>True: nothing is kept back, and the client needs no time for the rest.</summary>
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

    /// <summary>An event of the gateway: it is one chunk, so it goes as it is.</summary>
    public override ValueTask<FlushResult> WriteAsync(
        ReadOnlyMemory<byte> source,
        CancellationToken cancellationToken = default
    ) => direct.WriteAsync(source, cancellationToken);

    /// <summary>When the call has ended: waits until the client has taken what is left, or its time is over.</summary>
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

    /// <summary>True: the next bytes are kept back, and there is room for them.</summary>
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

                // A client that takes all at once would hold this thread of the pool until the end, and a machine with
                // two cores has two of them. What waits for it goes first.
                await Task.Yield();
                direct.Write(piece.Span);
                result = await FlushPieceAsync(cancellationToken);
            }

            return result;
        }
        finally
        {
            // Of a client that has gone. The server keeps what belongs to a stream for the next one, and would keep the
            // rest of the response, too.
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
            // The server has reset the stream for it, or closed the connection of HTTP/1.1: the reader is gone.
            return new FlushResult(isCanceled: false, isCompleted: true);
        }
    }
}
