using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using CsCheck;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

public sealed class CodecTests
{
    private static readonly Gen<byte[]> Body = Gen.Byte.Array[0, 300];

    /// <summary>Found by reflection, so that a new kind or a new field cannot be forgotten here and in the codec alike.</summary>
    private static readonly Type[] Kinds =
    [
        .. typeof(Message).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Message)) && !type.IsAbstract),
    ];

    private static readonly Gen<Message> Messages = Gen.Select(Gen.Int[0, Kinds.Length - 1], Gen.Int, (kind, seed) =>
        RandomMessage(Kinds[kind], new Random(seed))
    );

    [Test]
    public void Small_bodies_of_a_large_message_stay_off_the_large_object_heap() =>
        Gen.Frequency((200, Gen.Int[0, 2000]), (1, Gen.Int[60_000, 100_000]))
            .Array[100, 400]
            .Sample(
                lengths =>
                {
                    byte[][] bodies = [.. lengths.Select(RandomNumberGenerator.GetBytes)];
                    BodyArrays arrays = new(lengths.Sum());
                    List<ReadOnlyMemory<byte>> copies = [];
                    foreach (byte[] body in bodies)
                    {
                        copies.Add(arrays.Copy(body));
                    }

                    return copies
                        .Zip(bodies)
                        .All(pair =>
                            pair.First.Span.SequenceEqual(pair.Second)
                            && MemoryMarshal.TryGetArray(pair.First, out ArraySegment<byte> place)
                            && (place.Array!.Length < 80_000 || place.Array.Length == place.Count)
                        );
                },
                iter: 20
            );

    [Test]
    public void A_message_reads_back_as_it_was_written() =>
        Messages.Sample(
            message =>
            {
                byte[] bytes = Encoded(message);
                Message read = MessageCodec.Decode(bytes);
                Assert.That(bytes, Has.Length.EqualTo(MessageCodec.SizeOf(message)), "the queue counts what is sent");
                Assert.That(Describe(read), Is.EqualTo(Describe(message)));
            },
            iter: 2000
        );

    [Test]
    public void A_forward_message_reads_back_as_it_was_written() =>
        Gen.Select(Gen.ULong, Gen.ULong, Gen.Select(Gen.ULong, Gen.Byte[3, 4], Body).Array[0, 8])
            .Sample(
                (from, to, items) =>
                {
                    ForwardProposals proposals = new(
                        new MemberId(from),
                        new MemberId(to),
                        [.. items.Select(i => new ProposalItem(i.Item1, (EntryKind)i.Item2, i.Item3))]
                    );
                    ForwardProposals read = (ForwardProposals)ForwardCodec.Decode(Encoded(proposals));
                    Assert.That(read.From, Is.EqualTo(proposals.From));
                    Assert.That(
                        read.Items.Select(i => (i.Tag, i.Kind, Convert.ToHexString(i.Body.Span))),
                        Is.EqualTo(proposals.Items.Select(i => (i.Tag, i.Kind, Convert.ToHexString(i.Body.Span))))
                    );
                    ForwardReceipts receipts = new(
                        new MemberId(from),
                        new MemberId(to),
                        [
                            .. items.Select(i => new ProposalResponse(
                                i.Item1,
                                ProposalRefusal.None,
                                (long)i.Item1 / 2,
                                7
                            )),
                        ]
                    );
                    Assert.That(
                        ((ForwardReceipts)ForwardCodec.Decode(Encoded(receipts))).Responses,
                        Is.EqualTo(receipts.Responses)
                    );
                },
                iter: 500
            );

    /// <summary>
    /// Random bytes, and valid ones with some changed: a decoder answers with a message or a WireException, and
    /// allocates no more than a small multiple of its input.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void Decoders_survive_whatever_a_peer_sends()
    {
        Gen<byte[]> damaged =
            from message in Messages
            from changes in Gen.Select(Gen.Int[0, 10_000], Gen.Byte).Array[1, 6]
            from cut in Gen.Int[0, 50]
            select Damage(Encoded(message), changes, cut);
        Gen.OneOf(Gen.Byte.Array[0, 400], damaged)
            .Sample(
                bytes =>
                {
                    long allocated = Allocation.Of(() =>
                    {
                        Survives(() => MessageCodec.Decode(bytes));
                        Survives(() => ForwardCodec.Decode(bytes));
                        Survives(() =>
                        {
                            WireReader reader = new(bytes);
                            _ = PeerHello.Decode(ref reader);
                        });
                        Survives(() => Frame.TryRead(bytes, out _, out _));
                    });
                    Assert.That(allocated, Is.LessThan(64 * 1024 + 64 * bytes.Length));
                },
                iter: 8_000,
                threads: 1
            );
    }

    [Test]
    public void Every_flipped_bit_of_a_frame_is_found()
    {
        byte[] frame = Sealed(Encoded(new Heartbeat(new MemberId(1), new MemberId(2), Term: 3) { Commit = 4 }));
        Assert.That(Frame.TryRead(frame, out FrameKind kind, out _) && kind == FrameKind.Message);
        for (int bit = 0; bit < frame.Length * 8; bit++)
        {
            byte[] copy = [.. frame];
            copy[bit / 8] ^= (byte)(1 << (bit % 8));
            bool accepted = false;
            Survives(() => accepted = Frame.TryRead(copy, out _, out _));
            Assert.That(accepted, Is.False, $"bit {bit}");
        }
    }

    [Test]
    public void A_count_that_lies_allocates_nothing()
    {
        WireWriter writer = new();
        MessageCodec.Encode(writer, new AppendRequest(new MemberId(1), new MemberId(2), Term: 3));
        writer.Patch(writer.Length - 4).Fill(0xFF);
        byte[] bytes = [.. writer.Written];
        Assert.That(
            Allocation.Of(() => Assert.That(() => MessageCodec.Decode(bytes), Throws.InstanceOf<WireException>())),
            Is.LessThan(64 * 1024)
        );
    }

    [Test]
    public void Configurations_and_no_ops_do_not_enter_by_the_forward_channel() =>
        Assert.That(
            () =>
                ForwardCodec.Decode(
                    Encoded(
                        new ForwardProposals(
                            new MemberId(1),
                            new MemberId(2),
                            [new ProposalItem(1, EntryKind.Configuration, new byte[3])]
                        )
                    )
                ),
            Throws.InstanceOf<WireException>()
        );

    internal static byte[] Encoded(object message)
    {
        WireWriter writer = new();
        if (message is Message consensus)
        {
            MessageCodec.Encode(writer, consensus);
        }
        else
        {
            ForwardCodec.Encode(writer, (ForwardMessage)message);
        }
        return [.. writer.Written];
    }

    internal static byte[] Sealed(byte[] body, FrameKind kind = FrameKind.Message)
    {
        byte[] frame = [.. new byte[Frame.HeaderSize], .. body];
        Frame.Seal(frame, kind);
        return frame;
    }

    private static byte[] Damage(byte[] bytes, (int At, byte Value)[] changes, int cut)
    {
        foreach ((int at, byte value) in changes)
        {
            bytes[at % bytes.Length] = value;
        }
        return cut < 10 ? bytes[..Math.Max(0, bytes.Length - cut)] : bytes;
    }

    private static void Survives(Action decode)
    {
        try
        {
            decode();
        }
        catch (WireException)
        {
            // The one response to nonsense.
        }
    }

    private static Message RandomMessage(Type kind, Random random)
    {
        Message message = (Message)Activator.CreateInstance(kind, MemberId.None, MemberId.None, 0L)!;
        foreach (PropertyInfo field in kind.GetProperties().Where(field => field.Name != nameof(AppendRequest.Entries)))
        {
            field.SetValue(message, RandomValue(field, random));
        }

        if (message is not AppendRequest append)
        {
            return message;
        }

        Entry[] entries = new Entry[random.Next(7)];
        for (int i = 0; i < entries.Length; i++)
        {
            byte[] body = new byte[random.Next(300)];
            random.NextBytes(body);
            entries[i] = new Entry(
                append.PreviousIndex + 1 + i,
                random.Next(1000),
                (EntryKind)random.Next(1, 5),
                random.NextInt64(),
                body
            );
        }

        return append with
        {
            Entries = entries,
        };
    }

    private static object? RandomValue(PropertyInfo field, Random random)
    {
        long number = random.NextInt64(long.MaxValue / 2);
        ulong bits = (ulong)random.NextInt64(long.MinValue, long.MaxValue);
        bool coin = random.Next(2) == 0;
        return field.PropertyType.Name switch
        {
            nameof(Int64) when field.Name == nameof(Heartbeat.PromiseDuration) => coin ? number % 1_000_000_000 : 0,
            nameof(Int64) => number,
            nameof(UInt64) => bits,
            nameof(UInt128) => new UInt128(bits, (ulong)number),
            nameof(Boolean) => coin,
            nameof(String) => $"0.9.{number}",
            nameof(MemberId) => new MemberId(bits),
            nameof(FailoverPlan) => coin ? new FailoverPlan(bits, number) : null,
            nameof(FailoverReport) => coin ? new FailoverReport(number, number / 3) : null,
            _ => throw new ArgumentException($"no random value for {field}", nameof(field)),
        };
    }

    private static string Describe(Message message) =>
        message is AppendRequest append
            ? $"{append with { Entries = [] }} {string.Join(' ', append.Entries.Select(Describe))}"
            : message.ToString();

    private static string Describe(Entry e) =>
        $"{e.Index}/{e.Term}/{e.Kind}/{e.ClusterTime}/{Convert.ToHexString(e.Body.Span)}";
}
