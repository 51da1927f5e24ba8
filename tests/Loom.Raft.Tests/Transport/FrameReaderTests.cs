using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

internal sealed class FrameReaderTests
{
    private const int MaxBytes = 4 * Frame.MaxBody;

    [Test]
    public void Messages_of_any_length_arrive_as_they_were_sent(
        [Values("channel", "bulk", "observer")] string user,
        [Values(1000, int.MaxValue)] int readBytes
    )
    {
        int[] lengths = [0, Frame.MaxBody, Frame.MaxBody + 1, MaxBytes, 1, (2 * Frame.MaxBody) - Frame.ChunkHeaderSize];
        byte[][] sent =
        [
            .. lengths.Select(length => Enumerable.Range(length, length).Select(i => (byte)(i % 251)).ToArray()),
        ];
        List<byte[]> read = Read(ReaderOf(user), sent.SelectMany(FramesOf), readBytes);
        Assert.That(read.Select(Convert.ToHexString), Is.EqualTo(sent.Select(Convert.ToHexString)));
    }

    [Test]
    public void A_frame_passes_between_chunks_only_on_a_channel()
    {
        List<byte[]> frames = FramesOf(new byte[Frame.MaxBody + 1]);
        frames.Insert(1, FramesOf([7])[0]);
        Assert.That(Read(FrameReader.OfChannel(), frames).Select(m => m.Length), Is.EqualTo([1, Frame.MaxBody + 1]));
        Assert.Throws<WireException>(() => Read(FrameReader.OfBulk(), frames));
        Assert.Throws<WireException>(() => Read(FrameReader.OfObserver(), frames));
    }

    [Test]
    public void Wrong_chunks_are_refused([Values("channel", "bulk", "observer")] string user)
    {
        List<byte[]> two = FramesOf(new byte[Frame.MaxBody + 1]);
        List<byte[]> tooLong = FramesOf(new byte[MaxBytes + 1]);
        Assert.That(Refusal(tooLong[0]), Does.Contain("at most"));
        Assert.That(Refusal(two[1]), Does.Contain("continues nothing"));
        Assert.That(Refusal(two[0], two[0]), Does.Contain("inside another"));
        Assert.That(Refusal(two[0], tooLong[1]), Does.Contain("longer than announced"));

        string Refusal(params byte[][] frames) =>
            Assert.Throws<WireException>(() => Read(ReaderOf(user), frames))!.Message;
    }

    private static FrameReader ReaderOf(string user) =>
        user switch
        {
            "channel" => FrameReader.OfChannel(),
            "bulk" => FrameReader.OfBulk(),
            _ => FrameReader.OfObserver(),
        };

    private static List<byte[]> FramesOf(byte[] body)
    {
        OutgoingMessage message = new(FrameKind.Message, [body]);
        List<byte[]> frames = [];
        for (bool isSent = false; !isSent; )
        {
            WireWriter writer = new();
            isSent = message.AppendFrame(writer);
            frames.Add(writer.Written.ToArray());
        }
        return frames;
    }

    private static List<byte[]> Read(FrameReader reader, IEnumerable<byte[]> frames, int readBytes = int.MaxValue)
    {
        using MemoryStream wire = new([.. frames.SelectMany(frame => frame)]);
        List<byte[]> messages = [];
        while (wire.Position < wire.Length)
        {
            Span<byte> room = reader.MakeRoom().Span;
            reader.Filled(wire.Read(room[..Math.Min(room.Length, readBytes)]));
            while (reader.TryTake(MaxBytes, out (FrameKind, ReadOnlyMemory<byte> Body)? message, out _))
            {
                messages.AddRange(message is { } whole ? [whole.Body.ToArray()] : []);
            }
        }
        return messages;
    }
}
