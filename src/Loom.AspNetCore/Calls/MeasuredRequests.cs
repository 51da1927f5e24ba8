using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Calls;

/// <summary>Refuses a request that has more fields than a server parses.</summary>
internal sealed class TooManyFieldsException(int most)
    : RpcException(
        new Status(StatusCode.ResourceExhausted, $"grpc: received message larger than max (more than {most} fields)")
    );

/// <summary>
/// Wraps the request body of one gRPC call, so that a request cannot exhaust the server's memory before it is parsed.
/// </summary>
/// <remarks>
/// <para>A large request is charged to its caller as it arrives. When it is complete, its fields are counted before the
/// parser sees it. It never waits here, because its unread bytes would fill the window of its connection, and stop the
/// very requests that it waits for.</para>
/// <para>A large request that has started must keep arriving: after each step of memory that it takes, it has
/// <paramref name="timeout"/> to need the next one or to end. Otherwise a client that sends a byte now and then would
/// hold the memory for ever.</para>
/// <para><paramref name="reword"/> puts a refusal into the words of the call's API.</para>
/// </remarks>
internal sealed class MeasuredRequests(
    PipeReader inner,
    MessageShape shape,
    RequestBudget budget,
    TimeSpan timeout,
    Func<RpcException, RpcException> reword
) : PipeReader, IRequestBodyPipeFeature
{
    // The size of gRPC's frame header, which says whether the message is compressed, and its length.
    private const int HeaderBytes = 5;
    private const byte Compressed = 1;

    private SequencePosition begin;

    // How many whole steps of the current request have arrived, and when the next one is due.
    private long steps;
    private long until;

    public PipeReader Reader => this;

    [SuppressMessage("ApiDesign", "RS0030", Justification = "It reads only the result of a task that has completed.")]
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (steps > 0)
        {
            return ReadOnAsync(cancellationToken);
        }

        ValueTask<ReadResult> read = inner.ReadAsync(cancellationToken);
        return read.IsCompletedSuccessfully ? new ValueTask<ReadResult>(Measure(read.Result)) : AwaitAsync(read);
    }

    public override bool TryRead(out ReadResult result)
    {
        bool any = inner.TryRead(out result);
        if (any)
        {
            Measure(result);
        }

        return any;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!consumed.Equals(begin))
        {
            steps = 0;
        }

        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> AwaitAsync(ValueTask<ReadResult> read) => Measure(await read);

    /// <summary>Reads more of a large request, and fails if nothing arrives before the request's timeout.</summary>
    private async ValueTask<ReadResult> ReadOnAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource slow = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        slow.CancelAfter(TimeSpan.FromMilliseconds(Math.Max(0, until - Environment.TickCount64)));
        try
        {
            return Measure(await inner.ReadAsync(slow.Token));
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RpcException(
                new Status(
                    StatusCode.DeadlineExceeded,
                    $"the rest of the request did not arrive within {timeout.TotalSeconds} s"
                )
            );
        }
    }

    private ReadResult Measure(in ReadResult read)
    {
        begin = read.Buffer.Start;
        if (read.Buffer.FirstSpan is [Compressed, ..])
        {
            // Compression is refused, because 2 MiB could become gigabytes. The text is that of etcd, which has no
            // decompressor.
            throw new RpcException(
                new Status(StatusCode.Unimplemented, "grpc: Decompressor is not installed for grpc-encoding")
            );
        }

        if (read.Buffer.First.Length > RequestBudget.SmallBytes || !read.Buffer.IsSingleSegment)
        {
            MeasureLarge(read);
        }

        return read;
    }

    private void MeasureLarge(in ReadResult read)
    {
        ReadOnlySequence<byte> buffer = read.Buffer;
        if (buffer.Length <= RequestBudget.SmallBytes)
        {
            return;
        }

        Span<byte> header = stackalloc byte[HeaderBytes];
        buffer.Slice(0, HeaderBytes).CopyTo(header);
        uint length = BinaryPrimitives.ReadUInt32BigEndian(header[1..]);
        RequireLogin(length, 0);
        if (buffer.Length - HeaderBytes >= length)
        {
            // The later requests of a stream that have already arrived take memory too.
            if (!budget.TryCharge(buffer.Length, parts: 0))
            {
                throw Busy();
            }

            Require(length, shape.CountFields(buffer.Slice(HeaderBytes, length), budget.MaxParts));
        }
        else if (!read.IsCompleted)
        {
            Require(buffer.Length, 0);
        }
    }

    private RpcException Busy() => reword(GrpcErrors.Refused(LoomErrorCode.Overloaded));

    private void RequireLogin(long bytes, int fields)
    {
        if (budget.LoginFault(bytes, fields) is { } fault)
        {
            throw reword(GrpcErrors.Refused(fault));
        }
    }

    private void Require(long bytes, int fields)
    {
        if (fields > budget.MaxParts)
        {
            throw reword(new TooManyFieldsException(budget.MaxParts));
        }

        RequireLogin(bytes, fields);
        if (!budget.TryCharge(bytes, fields))
        {
            throw Busy();
        }

        if (bytes / RequestBudget.FreeBytes > steps)
        {
            steps = bytes / RequestBudget.FreeBytes;
            until = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        }
    }
}
