using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Etcd.Services;
using EtcdKeyValue = Loom.Etcd.Protos.KeyValue;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>Small responses share their way to the client, and each stays a message of its own.</summary>
[TestFixture]
internal sealed class WatchResponsesTests
{
    [Test]
    public async Task Responses_leave_together_and_each_is_a_message()
    {
        const int Count = 100;
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        WatchResponses responses = new(new NoWriter(), pipe.Writer);
        for (int i = 0; i < Count; i++)
        {
            await responses.AddAsync(Response(i, 10), CancellationToken.None);
        }

        Assert.That(responses.HasUnflushed, Is.True);
        Assert.That(pipe.Reader.TryRead(out _), Is.False, "nothing has left yet");
        await responses.FlushAsync(CancellationToken.None);
        Assert.That(responses.HasUnflushed, Is.False);
        Assert.That(pipe.Reader.TryRead(out ReadResult read), Is.True);
        Assert.That(Parse(read.Buffer.ToArray()), Is.EqualTo(Enumerable.Range(0, Count).Select(i => Response(i, 10))));
    }

    [Test]
    public async Task What_waits_is_bounded_and_a_large_response_is_whole()
    {
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        WatchResponses responses = new(new NoWriter(), pipe.Writer);
        await responses.AddAsync(Response(1, 1 << 20), CancellationToken.None);
        Assert.That(responses.HasUnflushed, Is.False);
        Assert.That(pipe.Reader.TryRead(out ReadResult read), Is.True);
        Assert.That(Parse(read.Buffer.ToArray()), Is.EqualTo(new[] { Response(1, 1 << 20) }));
    }

    private static WatchResponse Response(int id, int bytes) =>
        new()
        {
            Header = new ResponseHeader { Revision = id + 1 },
            WatchId = id,
            Events =
            {
                new Event
                {
                    Kv = new EtcdKeyValue
                    {
                        Key = ByteString.CopyFromUtf8("k"),
                        Value = ByteString.CopyFrom(new byte[bytes]),
                    },
                },
            },
        };

    /// <summary>
    /// As gRPC frames them: a byte that says whether the message is compressed, its length, and the message.
    /// </summary>
    private static List<WatchResponse> Parse(ReadOnlySpan<byte> frames)
    {
        List<WatchResponse> found = [];
        while (!frames.IsEmpty)
        {
            Assert.That(frames[0], Is.Zero);
            int bytes = BinaryPrimitives.ReadInt32BigEndian(frames[1..]);
            found.Add(WatchResponse.Parser.ParseFrom(frames.Slice(5, bytes)));
            frames = frames[(5 + bytes)..];
        }

        return found;
    }

    private sealed class NoWriter : IServerStreamWriter<WatchResponse>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(WatchResponse message) =>
            throw new InvalidOperationException("events are framed by WatchResponses");
    }
}
