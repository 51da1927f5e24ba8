using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Loom.Core.Model;

namespace Loom.AspNetCore.Calls;

/// <summary>Reports a JSON request body that is refused, with the gRPC code to respond with.</summary>
internal sealed class JsonBodyException(Grpc.Core.StatusCode code, string message) : Exception(message)
{
    public Grpc.Core.StatusCode Code { get; } = code;

    /// <summary>The error of Loom that the refusal stands for, or null if the body itself is at fault.</summary>
    public LoomErrorCode? Refusal { get; private init; }

    /// <summary>
    /// True if the JSON body was refused although it is within its limits, because other requests hold the memory that
    /// it needs.
    /// </summary>
    public bool IsBusy => Refusal == LoomErrorCode.Overloaded;

    public static JsonBodyException Refused(LoomErrorCode code) =>
        new(GrpcErrors.StatusOf(code), Refusals.ToException(code).Message) { Refusal = code };

    public static JsonBodyException Malformed(string why) =>
        new(Grpc.Core.StatusCode.InvalidArgument, $"malformed request: {why}");
}

/// <summary>Splits a request's body into its JSON values as they arrive, and bounds what each may cost.</summary>
/// <remarks>A value has a max size, a max number of nested values (<see cref="RequestBudget"/>), and a timeout. The
/// timeout starts with the value's first byte, or for the first value when it is first awaited. Between values a client
/// may take as long as it likes, as on a gRPC stream.</remarks>
/// <param name="body">The body.</param>
/// <param name="budget">The limits of the call.</param>
/// <param name="timeout">How long a value may take to arrive, and how long the body waits for memory before.</param>
/// <param name="length">The length for which to wait for memory before the first read, or 0.</param>
internal sealed class JsonBody(PipeReader body, RequestBudget budget, TimeSpan timeout, long length = 0)
{
    private JsonScanner scanner = new();
    private ArrayBufferWriter<byte> value = new();
    private bool isFirst = true;
    private MemoryBudget.Lease? held;

    /// <summary>
    /// Returns the body of a request. Over HTTP/2 it never waits for memory, because its unread bytes would fill the
    /// window of its connection, and stop the very requests that it waits for.
    /// </summary>
    public static JsonBody Of(HttpContext call, RequestBudget budget, TimeSpan timeout) =>
        new(
            call.Request.BodyReader,
            budget.Of(call),
            timeout,
            HttpProtocol.IsHttp2(call.Request.Protocol) ? 0 : call.Request.ContentLength ?? 0
        );

    /// <summary>
    /// Returns the bytes of the next JSON value in the request's body, or null if the body has ended. They are valid
    /// until the next call.
    /// </summary>
    /// <exception cref="JsonBodyException">The value is cut short, too deep, too large or too slow, or the budget has
    /// no memory for it now.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(CancellationToken cancellationToken)
    {
        Release();
        scanner = new JsonScanner();
        if (isFirst && length > RequestBudget.FreeBytes)
        {
            held = await ReserveAsync(cancellationToken);
        }

        using CancellationTokenSource slow = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        bool isArmed = false;
        while (true)
        {
            if (!isArmed && (isFirst || value.WrittenCount > 0))
            {
                // The timeout is set only once for a value. Otherwise a byte now and then would keep the request alive.
                isArmed = true;
                isFirst = false;
                slow.CancelAfter(timeout);
            }

            ReadResult read = await ReadMoreAsync(slow.Token, cancellationToken);
            SequencePosition consumed = read.Buffer.End;
            bool done;
            try
            {
                done = Take(read.Buffer, out consumed);
            }
            finally
            {
                body.AdvanceTo(consumed);
            }

            if (done)
            {
                return value.WrittenMemory;
            }

            if (read.IsCompleted)
            {
                return value.WrittenCount == 0 ? null : throw JsonBodyException.Malformed("unexpected EOF");
            }
        }
    }

    /// <summary>
    /// Returns the memory of the JSON value that was read last to the <see cref="RequestBudget"/>. The value's bytes
    /// must not be used afterwards.
    /// </summary>
    public void Release()
    {
        if (held is not null)
        {
            // Drop the buffer too, because the body may belong to a stream that stays open for days.
            value = new ArrayBufferWriter<byte>();
            held.Dispose();
            held = null;
        }

        value.ResetWrittenCount();
    }

    private async ValueTask<MemoryBudget.Lease?> ReserveAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        late.CancelAfter(timeout);
        try
        {
            return await budget.ReserveAsync(length, late.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw JsonBodyException.Refused(LoomErrorCode.Overloaded);
        }
    }

    private async ValueTask<ReadResult> ReadMoreAsync(CancellationToken slow, CancellationToken cancellationToken)
    {
        try
        {
            return await body.ReadAsync(slow);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            RefuseIfMalformed();
            throw new JsonBodyException(
                Grpc.Core.StatusCode.DeadlineExceeded,
                $"the request's body did not arrive within {timeout.TotalSeconds} s"
            );
        }
        catch (BadHttpRequestException exception)
        {
            throw new JsonBodyException(Grpc.Core.StatusCode.InvalidArgument, exception.Message);
        }
    }

    /// <summary>
    /// Appends bytes of the buffer to the JSON value that is being read, and returns whether that value is complete.
    /// <paramref name="consumed"/> is the position after the last byte taken.
    /// </summary>
    private bool Take(in ReadOnlySequence<byte> buffer, out SequencePosition consumed)
    {
        long position = 0;
        foreach (ReadOnlyMemory<byte> segment in buffer)
        {
            ReadOnlySpan<byte> bytes = segment.Span;
            int begin = value.WrittenCount == 0 ? bytes.Length - bytes.TrimStart(" \t\r\n"u8).Length : 0;
            int length = scanner.Take(bytes[begin..]);
            RequireRoom(value.WrittenCount + length);
            value.Write(bytes.Slice(begin, length));
            position += begin + length;
            if (scanner.IsDone)
            {
                consumed = buffer.GetPosition(position);
                return true;
            }
        }

        consumed = buffer.End;
        return false;
    }

    private void RequireRoom(int bytes)
    {
        string? trouble =
            bytes > budget.MaxJsonBytes ? $"grpc: received message larger than max ({bytes} vs. {budget.MaxJsonBytes})"
            : scanner.Values > budget.MaxParts
                ? $"grpc: received message larger than max ({scanner.Values} vs. {budget.MaxParts} JSON values)"
            : null;
        if (trouble is null && budget.LoginFault(bytes, scanner.Values) is { } fault)
        {
            throw JsonBodyException.Refused(fault);
        }

        if (trouble is not null || !budget.TryGrow(ref held, bytes, scanner.Values))
        {
            RefuseIfMalformed();
            throw trouble is null
                ? JsonBodyException.Refused(LoomErrorCode.Overloaded)
                : new JsonBodyException(Grpc.Core.StatusCode.ResourceExhausted, trouble);
        }
    }

    /// <summary>
    /// Throws if the bytes that were read of the current value are not the start of valid JSON. A malformed value may
    /// never end, and so run into a limit. Its sender must then hear of the syntax error, and not be told to try again.
    /// </summary>
    private void RefuseIfMalformed()
    {
        JsonReaderState start = new(new JsonReaderOptions { MaxDepth = JsonScanner.MaxDepth });
        Utf8JsonReader reader = new(value.WrittenSpan, isFinalBlock: false, start);
        try
        {
            while (reader.Read()) { }
        }
        catch (JsonException exception)
        {
            throw JsonBodyException.Malformed(exception.Message);
        }
    }
}
