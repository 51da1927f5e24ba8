using System.Buffers.Binary;
using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Loom.TestSupport;
using Compare = Loom.Etcd.Protos.Compare;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Goal: a request is measured before it is parsed, and a large one must keep arriving.
/// </summary>
[TestFixture]
internal sealed class MeasuredRequestsTests
{
    private const int Large = 1_000_000;

    private static readonly MessageShape Shape = MessageShape.Of(PutRequest.Descriptor);

    [Test]
    public void The_slow_JSON_requests_of_one_connection_leave_room_for_those_of_another()
    {
        RequestBudget budget = RequestBudget.For(new ApiLimits());
        bool TryHold(string connection)
        {
            MemoryBudget.Lease? held = null;
            return budget
                .Of(new Microsoft.AspNetCore.Http.DefaultHttpContext { Connection = { Id = connection } })
                .TryGrow(ref held, Large, 1);
        }

        while (TryHold("slow")) { }

        Assert.That(TryHold("another"));
    }

    [Test]
    public async Task A_byte_now_and_then_holds_no_room()
    {
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        MeasuredRequests requests = Requests(pipe, TimeSpan.FromMilliseconds(200));
        byte[] frame = Frame(Large);
        await pipe.Writer.WriteAsync(frame.AsMemory(0, Large / 2));
        Task reading = Task.Run(async () =>
        {
            while (true)
            {
                ReadResult read = await requests.ReadAsync();
                requests.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        });
        for (int i = Large / 2; i < frame.Length && !reading.IsCompleted; i++)
        {
            await pipe.Writer.WriteAsync(frame.AsMemory(i, 1));
            await Task.Delay(5);
        }

        Assert.That(
            (await Assert.ThrowsAsync<RpcException>(() => reading))!.StatusCode,
            Is.EqualTo(StatusCode.DeadlineExceeded)
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_request_that_keeps_arriving_may_take_longer_than_the_timeout()
    {
        // Each step is in the pipe before it is read, so only a timeout that has run out already could fail the read.
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        MeasuredRequests requests = Requests(pipe, TimeSpan.FromSeconds(2));
        byte[] frame = Frame(Large);
        long arrived = 0;
        foreach (byte[] step in frame.Chunk(RequestBudget.FreeBytes))
        {
            await Task.Delay(150);
            await pipe.Writer.WriteAsync(step);
            ReadResult read = await requests.ReadAsync();
            arrived = read.Buffer.Length;
            requests.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }

        Assert.That(arrived, Is.EqualTo(frame.Length));
    }

    /// <summary>Fields within fields are counted, those of a value are none, and damaged bytes end the count.</summary>
    [Test]
    public void Fields_are_counted_as_the_parser_would_read_them()
    {
        PutRequest put = new()
        {
            Key = ByteString.CopyFromUtf8("key"),
            Value = ByteString.CopyFrom(new byte[200]),
            Lease = 7,
        };
        TxnRequest transaction = new()
        {
            Compare =
            {
                new Compare(),
                new Compare { Key = put.Key },
            },
            Success =
            {
                new RequestOp { RequestPut = put },
                new RequestOp { RequestTxn = new TxnRequest { Failure = { new RequestOp() } } },
            },
        };
        Assert.That(Shape.CountFields(new(put.ToByteArray()), 100), Is.EqualTo(3));
        MessageShape shape = MessageShape.Of(TxnRequest.Descriptor);

        // Two conditions and a key; an operation, its put and three fields; an operation, its transaction, and an
        // operation in it.
        Assert.That(shape.CountFields(new(transaction.ToByteArray()), 100), Is.EqualTo(3 + 5 + 3));
        Assert.That(shape.CountFields(new(transaction.ToByteArray()), 4), Is.EqualTo(5));
        Assert.That(shape.CountFields(new((byte[])[0x0A, 0x05, 0x0A]), 100), Is.EqualTo(1));
    }

    private static MeasuredRequests Requests(Pipe from, TimeSpan timeout) =>
        new(from.Reader, Shape, new RequestBudget(Large, 1000, new MemoryBudget(Large)), timeout, static error =>
            error
        );

    private static byte[] Frame(int valueBytes)
    {
        byte[] message = new PutRequest
        {
            Key = ByteString.CopyFromUtf8("a"),
            Value = ByteString.CopyFrom(new byte[valueBytes]),
        }.ToByteArray();
        byte[] frame = [0, 0, 0, 0, 0, .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        return frame;
    }
}
