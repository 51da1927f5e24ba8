using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Wraps the request body of one gRPC call, so that a request cannot exhaust the server's memory before it is parsed.
/// </summary>
/// <remarks>
/// <para>A large request takes memory from the <see cref="RequestBudget"/> as it arrives. When it is complete, its
/// fields are counted before the parser sees it. The memory is released when the request has been read.</para>
/// <para>A large request that has started must keep arriving: after each step of memory that it takes, it has
/// <paramref name="timeout"/> to need the next one or to end. Otherwise a client that sends a byte now and then would
/// hold the memory for ever.</para>
/// </remarks>
internal sealed class MeasuredRequests(PipeReader inner, MessageShape shape, RequestBudget budget, TimeSpan timeout)
    : PipeReader,
        IRequestBodyPipeFeature
{
    // The size of gRPC's frame header, which says whether the message is compressed, and its length.
    private const int HeaderBytes = 5;
    private const byte Compressed = 1;

    private readonly Lock gate = new();
    private SequencePosition begin;
    private long held;
    private long until;
    private bool hasEnded;

    public PipeReader Reader => this;

    [SuppressMessage("ApiDesign", "RS0030", Justification = "It reads only the result of a task that has completed.")]
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (held > 0)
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
            Give();
        }

        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null)
    {
        Give();
        inner.Complete(exception);
    }

    /// <summary>
    /// Returns the memory that the call's requests hold to the <see cref="RequestBudget"/>, when the gRPC call has
    /// ended. That is needed because gRPC never completes the reader, and leaves a request that it refuses unread. A
    /// read of a stream may still be under way.
    /// </summary>
    public void End()
    {
        lock (gate)
        {
            hasEnded = true;
            budget.Give(ref held);
        }
    }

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
        catch (Exception exception)
        {
            // Release the memory, because nothing reads on after a failure. A cancelled read may be repeated, and then
            // measures anew.
            Give();
            if (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested)
            {
                throw new RpcException(
                    new Status(
                        StatusCode.DeadlineExceeded,
                        $"the rest of the request did not arrive within {timeout.TotalSeconds} s"
                    )
                );
            }

            throw;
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
        if (buffer.Length - HeaderBytes >= length)
        {
            Require(length, shape.CountFields(buffer.Slice(HeaderBytes, length), budget.MaxParts));
        }
        else if (!read.IsCompleted)
        {
            Require(buffer.Length, 0);
        }
    }

    private void Give()
    {
        if (held > 0)
        {
            lock (gate)
            {
                budget.Give(ref held);
            }
        }
    }

    private void Require(long bytes, int fields)
    {
        long before = held;
        if (fields > budget.MaxParts)
        {
            Give();

            // Only a transaction has good reasons for many fields, so only it gets etcd's error for too many
            // operations.
            throw shape.Type == Loom.Client.Protos.Etcd.TxnRequest.Descriptor
                ? EtcdError.Refused(LoomErrorCode.TooManyOperations)
                : new RpcException(
                    new Status(
                        StatusCode.ResourceExhausted,
                        $"grpc: received message larger than max (more than {budget.MaxParts} fields)"
                    )
                );
        }

        if (!TryGrow(bytes, fields))
        {
            Give();
            throw new RpcException(new Status(StatusCode.ResourceExhausted, EtcdError.TooManyRequests));
        }

        if (held > before)
        {
            until = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        }
    }

    private bool TryGrow(long bytes, int fields)
    {
        lock (gate)
        {
            return hasEnded || budget.TryGrow(ref held, bytes, fields);
        }
    }
}
