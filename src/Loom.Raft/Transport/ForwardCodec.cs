using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>
/// Encodes and decodes the messages of the forward channel, on which members pass proposals and membership changes to
/// the leader. Each message is the body of one frame:
/// <code>
///  1 (proposals) | from u64 | to u64 | count u32 | { tag u64 | kind u8 | length u32 | body }*
///  2 (receipts)  | from u64 | to u64 | count u32 | { tag u64 | refusal u8 | index i64 | term i64 }*
///  3 (change of the members) and 4 (its outcome) | from u64 | to u64 | as <see cref="MembershipCodec"/> says
/// </code>
/// </summary>
internal static class ForwardCodec
{
    /// <summary>
    /// The assumed size of a membership change. An estimate is enough, because it is used to bound the channel's queue.
    /// </summary>
    private const int ChangeSize = 4 * 1024;

    private const int ItemHeader = 8 + 1 + 4;
    private const int ResponseSize = 8 + 1 + 8 + 8;

    public static int SizeOf(ForwardMessage message) =>
        message switch
        {
            ForwardProposals proposals => 21 + SizeOf(proposals.Items),
            ForwardReceipts receipts => 21 + receipts.Responses.Count * ResponseSize,
            ForwardChange or ForwardChangeOutcome => ChangeSize,
            _ => throw Unknown(message),
        };

    public static void Encode(WireWriter writer, ForwardMessage message)
    {
        writer.Byte(
            message switch
            {
                ForwardProposals => 1,
                ForwardReceipts => 2,
                ForwardChange => 3,
                ForwardChangeOutcome => 4,
                _ => throw Unknown(message),
            }
        );
        writer.UInt64(message.From.Value);
        writer.UInt64(message.To.Value);
        switch (message)
        {
            case ForwardProposals proposals:
                EncodeItems(writer, proposals.Items);
                break;
            case ForwardReceipts receipts:
                EncodeResponses(writer, receipts.Responses);
                break;
            case ForwardChange change:
                MembershipCodec.Encode(writer, change);
                break;
            case ForwardChangeOutcome outcome:
                MembershipCodec.Encode(writer, outcome);
                break;
            default:
                throw Unknown(message);
        }
    }

    /// <summary>
    /// Decodes a message. The bodies of its proposals are copied (<see cref="BodyArrays"/>), so the buffer can be
    /// reused.
    /// </summary>
    /// <exception cref="WireException">The bytes are not a valid message.</exception>
    public static ForwardMessage Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        byte kind = reader.Byte();
        MemberId from = new(reader.UInt64());
        MemberId to = new(reader.UInt64());
        return kind switch
        {
            1 => new ForwardProposals(from, to, DecodeItems(ref reader)),
            2 => new ForwardReceipts(from, to, DecodeResponses(ref reader)),
            3 => MembershipCodec.DecodeChange(ref reader, from, to),
            4 => MembershipCodec.DecodeOutcome(ref reader, from, to),
            _ => throw new WireException($"unknown forward message {kind}"),
        };
    }

    private static int SizeOf(IReadOnlyList<ProposalItem> items)
    {
        int size = 0;
        for (int i = 0; i < items.Count; i++)
        {
            size += ItemHeader + items[i].Body.Length;
        }

        return size;
    }

    private static void EncodeItems(WireWriter writer, IReadOnlyList<ProposalItem> items)
    {
        writer.UInt32((uint)items.Count);
        for (int i = 0; i < items.Count; i++)
        {
            writer.UInt64(items[i].Tag);
            writer.Byte((byte)items[i].Kind);
            writer.Blob(items[i].Body.Span);
        }
    }

    private static void EncodeResponses(WireWriter writer, IReadOnlyList<ProposalResponse> responses)
    {
        writer.UInt32((uint)responses.Count);
        for (int i = 0; i < responses.Count; i++)
        {
            writer.UInt64(responses[i].Tag);
            writer.Byte((byte)responses[i].Refusal);
            writer.Int64(responses[i].Index);
            writer.Int64(responses[i].Term);
        }
    }

    private static ArgumentException Unknown(ForwardMessage message) =>
        new($"unknown forward message {message.GetType().Name}", nameof(message));

    private static ProposalItem[] DecodeItems(ref WireReader reader)
    {
        int count = reader.Count(ItemHeader);
        ProposalItem[] items = new ProposalItem[count];
        BodyArrays bodies = new(reader.Remaining - count * ItemHeader);
        for (int i = 0; i < count; i++)
        {
            ulong tag = reader.UInt64();
            byte kind = reader.Byte();
            // Accept only the kinds that a proposer creates. Only the leader may create a configuration or a no-op.
            if (kind is not ((byte)EntryKind.OpenSession or (byte)EntryKind.Command))
            {
                throw new WireException($"a forwarded entry of kind {kind}");
            }
            items[i] = new ProposalItem(tag, (EntryKind)kind, bodies.Copy(reader.Blob()));
        }
        reader.End();
        return items;
    }

    private static ProposalResponse[] DecodeResponses(ref WireReader reader)
    {
        ProposalResponse[] responses = new ProposalResponse[reader.Count(ResponseSize)];
        for (int i = 0; i < responses.Length; i++)
        {
            ulong tag = reader.UInt64();
            byte refusal = reader.Byte();
            if (refusal > (byte)ProposalRefusal.Invalid)
            {
                throw new WireException($"unknown refusal {refusal}");
            }
            responses[i] = new ProposalResponse(tag, (ProposalRefusal)refusal, reader.Int64(), reader.Int64());
        }
        reader.End();
        return responses;
    }
}
