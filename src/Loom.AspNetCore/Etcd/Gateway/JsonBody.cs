using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using Loom.AspNetCore.Etcd.Translation;

namespace Loom.AspNetCore.Etcd.Gateway;

/// <summary>What is wrong with a body, and the status of the response.</summary>
internal sealed class JsonBodyException(Grpc.Core.StatusCode code, string message) : Exception(message)
{
    public Grpc.Core.StatusCode Code { get; } = code;

    /// <summary>The body is within its limits, but other requests take the memory for it.</summary>
    public bool IsBusy { get; init; }

    public static JsonBodyException Malformed(string why) =>
        new(Grpc.Core.StatusCode.InvalidArgument, $"malformed request: {why}");
}

/// <summary>
/// The JSON values of a request's body, one after the other as they arrive. Bounded: a value has a size, a number of
/// values in it (<see cref="RequestBudget"/>) and a time to arrive in, once it has begun (the first: once it is waited
/// for); between values a client may take as long as it likes, as on a stream of gRPC.
/// </summary>
internal sealed class JsonBody(PipeReader body, RequestBudget budget, TimeSpan timeout)
{
    private JsonScanner scanner = new();
    private ArrayBufferWriter<byte> value = new();
    private bool isFirst = true;
    private long held;

    /// <summary>The next value's bytes, valid until the next call; null: the body has ended.</summary>
    /// <exception cref="JsonBodyException">It is cut short, too deep, too large, or too slow, or there is no room for it
    /// now.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> ReadAsync(CancellationToken cancellationToken)
    {
        Release();
        scanner = new JsonScanner();
        using CancellationTokenSource slow = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        bool isArmed = false;
        while (true)
        {
            if (!isArmed && (isFirst || value.WrittenCount > 0))
            {
                // Once for a value: else a byte now and then would keep it alive.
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

    /// <summary>The last value is needed no more.</summary>
    public void Release()
    {
        if (held > 0)
        {
            // Its buffer goes, too: the body may be a stream's, and stay for days.
            value = new ArrayBufferWriter<byte>();
            budget.Give(ref held);
        }

        value.ResetWrittenCount();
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

    /// <summary>True: a value is whole. All before <paramref name="consumed"/> is taken.</summary>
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
        if (trouble is not null || !budget.TryGrow(ref held, bytes, scanner.Values))
        {
            RefuseIfMalformed();
            throw new JsonBodyException(Grpc.Core.StatusCode.ResourceExhausted, trouble ?? EtcdError.TooManyRequests)
            {
                IsBusy = trouble is null,
            };
        }
    }

    /// <summary>A malformed value may never end, and so meet a bound. Its sender must not be told to try again.</summary>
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
