using Loom.Raft.Model;
using Loom.Raft.Proposals;
using NUnit.Framework;

namespace Loom.Raft.Tests.Proposals;

public sealed class EnvelopeTests
{
    [Test]
    public void An_envelope_is_read_back_as_it_was_made()
    {
        byte[] body = Envelope.Encode(EntryKind.Command, new ProposalId(7, 42), 40, "payload"u8);

        Assert.That(Envelope.Verify(EntryKind.Command, body, out _));
        Assert.That(Envelope.ReadHeader(body), Is.EqualTo(new EnvelopeHeader(new ProposalId(7, 42), 40)));
        Assert.That(Envelope.Payload(body).Span.SequenceEqual("payload"u8));
    }

    [Test]
    public void A_request_under_a_second_id_leaves_its_first_body_as_it_was()
    {
        ProposalBody body = new("abc"u8);
        ProposalRequest request = new(body, 0, isReserved: false, null);

        byte[] first = request.Seal(EntryKind.Command, new ProposalId(1, 2), 2);
        byte[] second = request.Seal(EntryKind.Command, new ProposalId(9, 1), 1);

        Assert.That(first, Is.SameAs(body.Bytes));
        Assert.That(first, Is.EqualTo(Envelope.Encode(EntryKind.Command, new ProposalId(1, 2), 2, "abc"u8)));
        Assert.That(second, Is.EqualTo(Envelope.Encode(EntryKind.Command, new ProposalId(9, 1), 1, "abc"u8)));
    }

    [Test]
    public void A_shared_entry_gives_its_writes_in_order_and_a_withdrawn_one_as_empty()
    {
        ProposalRequest request = new("a"u8.ToArray(), 0) { MayShare = true };
        Assert.That(request.Join("bc"u8, false, null, 0), Is.EqualTo(1));
        Assert.That(request.Join("x"u8, reserved: true, null, 0), Is.Zero, "it would lose its reserve");
        Assert.That(request.Join("d"u8, false, null, 0), Is.EqualTo(2));
        request.Close();
        byte[] first = request.Seal(EntryKind.Command, new ProposalId(1, 2), 2);
        request.Withdraw(1);
        byte[] second = request.Seal(EntryKind.Command, new ProposalId(1, 2), 2);

        Assert.That(
            Convert.ToHexStringLower(Envelope.Payload(second).Span),
            Is.EqualTo("010061" + "02806263" + "010064")
        );
        Assert.That((Writes(first), Writes(second)), Is.EqualTo(("a,bc,d", "a,,d")));
        foreach (int wrong in (int[])[2, 4])
        {
            byte[] body = Envelope.Seal(EntryKind.Command, new(1, 2), 2, new(Envelope.Payload(first).Span), wrong);
            Assert.That(Envelope.Verify(EntryKind.Command, body, out _), Is.False);
        }

        static string Writes(byte[] body)
        {
            Assert.That(Envelope.Verify(EntryKind.Command, body, out _));
            List<string> writes = [];
            foreach (ReadOnlyMemory<byte> write in new EntryParts(body))
            {
                writes.Add(System.Text.Encoding.ASCII.GetString(write.Span));
            }

            return string.Join(',', writes);
        }
    }

    [Test]
    public void Its_bytes_do_not_change_between_versions()
    {
        byte[] body = Envelope.Encode(EntryKind.Command, new ProposalId(1, 2), 3, "abc"u8);

        Assert.That(
            Convert.ToHexStringLower(body),
            Is.EqualTo(
                "4c450100"
                    + Convert.ToHexStringLower(body.AsSpan(4, 4))
                    + "0100000000000000"
                    + "0200000000000000"
                    + "0300000000000000"
                    + "616263"
            )
        );
        Assert.That(
            BitConverter.ToUInt32(body.AsSpan(4, 4)),
            Is.EqualTo(Crc32C([(byte)EntryKind.Command, .. body.AsSpan(0, 4), .. body.AsSpan(8)]))
        );
    }

    [Test]
    public void Every_flipped_bit_is_noticed()
    {
        byte[] body = Envelope.Encode(EntryKind.Command, new ProposalId(7, 42), 40, "0123456789"u8);
        for (int bit = 0; bit < body.Length * 8; bit++)
        {
            body[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.That(Envelope.Verify(EntryKind.Command, body, out string problem), Is.False, $"bit {bit}");
            Assert.That(problem, Is.Not.Empty);
            body[bit / 8] ^= (byte)(1 << (bit % 8));
        }
    }

    [Test]
    public void A_body_cannot_change_its_kind_or_length()
    {
        byte[] body = Envelope.Encode(EntryKind.Command, new ProposalId(7, 42), 40, "01234567"u8);

        Assert.That(Envelope.Verify(EntryKind.OpenSession, body, out _), Is.False);
        Assert.That(Envelope.Verify(EntryKind.NoOp, body, out _), Is.False);
        Assert.That(Envelope.Verify(EntryKind.Command, body.AsSpan(0, 39), out _), Is.False);
        Assert.That(Envelope.Verify(EntryKind.Command, [], out _), Is.False);
    }

    /// <summary>Bit by bit, from the definition of the polynomial.</summary>
    private static uint Crc32C(byte[] bytes)
    {
        uint crc = uint.MaxValue;
        foreach (byte one in bytes)
        {
            crc ^= one;
            for (int bit = 0; bit < 8; bit++)
            {
                crc = (crc & 1) != 0 ? (crc >> 1) ^ 0x82F63B78 : crc >> 1;
            }
        }

        return ~crc;
    }
}
