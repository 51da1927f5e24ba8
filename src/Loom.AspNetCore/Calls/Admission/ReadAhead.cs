using System.IO.Pipelines;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>Wraps a stream of requests, and charges its caller while they arrive faster than they are read.</summary>
/// <remarks>
/// <para>A service stops reading requests while its client reads no responses. The web server then buffers up to a
/// window of further requests, and does not tell how much. Charging each waiting stream for a window would end the
/// many slow readers of watches, which send nothing.</para>
/// <para>So this class reads a little ahead of the service. Only while that buffer is full is the call charged for a
/// window. If its account has no room for that, the stream is reset.</para>
/// </remarks>
internal sealed class ReadAhead(PipeReader body, CallTicket ticket) : PipeReader, IAsyncDisposable
{
    private const int AheadBytes = CallGate.CallBytes / 2;

    // The service runs on the thread that has copied a request, so a request costs no further switch of threads.
    private static readonly PipeOptions Options = new(
        readerScheduler: PipeScheduler.Inline,
        pauseWriterThreshold: AheadBytes,
        resumeWriterThreshold: AheadBytes / 2,
        useSynchronizationContext: false
    );

    private readonly Pipe ahead = new(Options);
    private readonly CancellationTokenSource ending = new();
    private Task? copying;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        Start();
        return ahead.Reader.ReadAsync(cancellationToken);
    }

    public override bool TryRead(out ReadResult result)
    {
        Start();
        return ahead.Reader.TryRead(out result);
    }

    public override void AdvanceTo(SequencePosition consumed) => ahead.Reader.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
        ahead.Reader.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => ahead.Reader.CancelPendingRead();

    public override void Complete(Exception? exception = null) => ahead.Reader.Complete(exception);

    /// <summary>Stops reading. Await it before the call ends, because the server reuses the body for another.</summary>
    public async ValueTask DisposeAsync()
    {
        await ending.CancelAsync();
        await (copying ??= Task.CompletedTask);
        ending.Dispose();
    }

    /// <summary>Starts to copy, but not before the first read: until then, gRPC can still lift the body's limits.</summary>
    private void Start() => copying ??= CopyAsync();

    private async Task CopyAsync()
    {
        try
        {
            ReadResult read;
            do
            {
                read = await body.ReadAsync(ending.Token);
                try
                {
                    foreach (ReadOnlyMemory<byte> segment in read.Buffer)
                    {
                        await WriteAsync(segment);
                    }
                }
                finally
                {
                    body.AdvanceTo(read.Buffer.End);
                }
            } while (!read.IsCompleted);

            await ahead.Writer.CompleteAsync();
        }
        // The service gets the exception from its next read.
        catch (Exception exception)
        {
            await ahead.Writer.CompleteAsync(exception);
        }
    }

    private async ValueTask WriteAsync(ReadOnlyMemory<byte> segment)
    {
        ValueTask<FlushResult> write = ahead.Writer.WriteAsync(segment, ending.Token);
        if (write.IsCompleted)
        {
            await write;
        }
        else if (ticket.TryTake(CallGate.WindowBytes))
        {
            await write;
            ticket.Give(CallGate.WindowBytes);
        }
        else
        {
            ticket.Abort();
            await write;
        }
    }
}
