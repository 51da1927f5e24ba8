using System.Buffers;
using Google.Protobuf.Reflection;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Describes which fields of a protobuf message hold other messages. That is enough to count the fields of a request in
/// its bytes, before the parser makes an object of each.
/// </summary>
internal sealed class MessageShape(MessageDescriptor type)
{
    // The parser refuses messages that are nested more deeply.
    private const int MaxDepth = 100;

    // The shape of each field, by field number. It is null for a field that holds no message.
    private MessageShape?[] parts = [];

    public MessageDescriptor Type { get; } = type;

    public static MessageShape Of(MessageDescriptor type) => Of(type, []);

    /// <summary>
    /// Counts the fields of a message and of all messages in it. It stops once there are more than
    /// <paramref name="most"/>. It also stops at malformed bytes, and leaves that error to the parser.
    /// </summary>
    public int CountFields(in ReadOnlySequence<byte> message, int most)
    {
        SequenceReader<byte> reader = new(message);
        return Count(ref reader, message.Length, 0, most);
    }

    private static MessageShape Of(MessageDescriptor type, Dictionary<string, MessageShape> known)
    {
        if (known.TryGetValue(type.FullName, out MessageShape? shape))
        {
            return shape;
        }

        // Register the shape before visiting its fields, because a transaction may hold transactions.
        known.Add(type.FullName, shape = new MessageShape(type));
        IList<FieldDescriptor> fields = type.Fields.InFieldNumberOrder();
        MessageShape?[] parts = new MessageShape?[fields.Count == 0 ? 0 : fields[^1].FieldNumber + 1];
        foreach (FieldDescriptor field in fields.Where(field => field.FieldType == FieldType.Message))
        {
            parts[field.FieldNumber] = Of(field.MessageType, known);
        }

        shape.parts = parts;
        return shape;
    }

    private int Count(ref SequenceReader<byte> reader, long end, int depth, int most)
    {
        int count = 0;
        while (reader.Consumed < end && count <= most)
        {
            count++;
            if (
                !TryReadNumber(ref reader, out ulong tag)
                || !TryReadLength(ref reader, (int)(tag & 7), out ulong length)
                || length > (ulong)Math.Max(0, end - reader.Consumed)
            )
            {
                reader.AdvanceToEnd();
                return count;
            }

            MessageShape? part = (tag & 7) == 2 && tag >> 3 < (ulong)parts.Length ? parts[tag >> 3] : null;
            if (part is null || depth == MaxDepth)
            {
                reader.Advance((long)length);
            }
            else
            {
                count += part.Count(ref reader, reader.Consumed + (long)length, depth + 1, most - count);
            }
        }

        return count;
    }

    /// <summary>
    /// Reads how many bytes to skip for a protobuf field of this wire type, and returns false if the bytes are
    /// malformed. A varint is consumed here, and the start and the end of a group count as fields of their own.
    /// </summary>
    private static bool TryReadLength(ref SequenceReader<byte> reader, int wireType, out ulong length)
    {
        length = wireType switch
        {
            1 => 8,
            5 => 4,
            _ => 0,
        };
        return wireType switch
        {
            0 => TryReadNumber(ref reader, out _),
            2 => TryReadNumber(ref reader, out length),
            1 or 3 or 4 or 5 => true,
            _ => false,
        };
    }

    private static bool TryReadNumber(ref SequenceReader<byte> reader, out ulong number)
    {
        number = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            if (!reader.TryRead(out byte next))
            {
                return false;
            }

            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return true;
            }
        }

        return false;
    }
}
