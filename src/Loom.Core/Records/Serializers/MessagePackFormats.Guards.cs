using MessagePack;
using SerializerFoundation;

namespace Loom.Core.Records;

internal sealed partial class MessagePackFormats
{
    /// <summary>
    /// Reads each value into a new object. MessagePack would fill the object that a member's initializer has set, and
    /// other records may share that one.
    /// </summary>
    private class Fresh<TWrite, TRead, T>(IMessagePackFormatter<TWrite, TRead, T> standard)
        : IMessagePackFormatter<TWrite, TRead, T>
        where TWrite : struct, IWriteBuffer, allows ref struct
        where TRead : struct, IReadBuffer, allows ref struct
    {
        public void Initialize(MessagePackFormatterResolver resolver) => standard.Initialize(resolver);

        public virtual void Serialize(ref TWrite buffer, ref SerializeState state, T value) =>
            standard.Serialize(ref buffer, ref state, value);

        public virtual void Deserialize(ref TRead buffer, ref DeserializeState state, ref T value)
        {
            value = default!;
            standard.Deserialize(ref buffer, ref state, ref value);
        }
    }

#pragma warning disable MsgPack104 // These options have no formatter of their own for strings.
    /// <summary>Writes an enum by name, and reads a name or a number.</summary>
    private sealed class EnumNames<TWrite, TRead, T>(IMessagePackFormatter<TWrite, TRead, T> numbers)
        : Fresh<TWrite, TRead, T>(numbers)
        where TWrite : struct, IWriteBuffer, allows ref struct
        where TRead : struct, IReadBuffer, allows ref struct
    {
        public override void Serialize(ref TWrite buffer, ref SerializeState state, T value) =>
            buffer.WriteString(value!.ToString());

        public override void Deserialize(ref TRead buffer, ref DeserializeState state, ref T value)
        {
            if (buffer.TryPeek(out byte code) && MessagePackCode.ToMessagePackType(code) == MessagePackType.String)
            {
                value = (T)Enum.Parse(typeof(T), buffer.ReadString()!);
                return;
            }

            base.Deserialize(ref buffer, ref state, ref value);
        }
    }
#pragma warning restore MsgPack104

    /// <summary>
    /// Refuses to read a union case that this type does not know. MessagePack would read a case that a later version
    /// has added as null, and an update would store that.
    /// </summary>
    private sealed class KnownCases<TWrite, TRead, T>(IMessagePackFormatter<TWrite, TRead, T> standard)
        : Fresh<TWrite, TRead, T>(standard)
        where TWrite : struct, IWriteBuffer, allows ref struct
        where TRead : struct, IReadBuffer, allows ref struct
    {
        public override void Deserialize(ref TRead buffer, ref DeserializeState state, ref T value)
        {
            bool isNil = MessagePackPrimitives.TryReadNil(buffer.GetUnreadSpan());
            base.Deserialize(ref buffer, ref state, ref value);
            if (value is null && !isNil)
            {
                throw new FormatException($"The union {typeof(T).Name} lacks the stored type.");
            }
        }
    }

    /// <summary>Refuses to read an object with a stored member that its type neither has nor may lack.</summary>
    private sealed class KnownMembers<TWrite, TRead, T>(
        IMessagePackFormatter<TWrite, TRead, T> standard,
        HashSet<object> keys,
        string[] allowed
    ) : Fresh<TWrite, TRead, T>(standard)
        where TWrite : struct, IWriteBuffer, allows ref struct
        where TRead : struct, IReadBuffer, allows ref struct
    {
        public override void Deserialize(ref TRead buffer, ref DeserializeState state, ref T value)
        {
            // A record is one block of memory, so this span has all of its remaining bytes.
            RequireKnown(buffer.GetUnreadSpan());
            base.Deserialize(ref buffer, ref state, ref value);
        }

        private void RequireKnown(ReadOnlySpan<byte> bytes)
        {
            using MessagePackReader stored = new(bytes);
            if (stored.TryReadNil())
            {
                return;
            }

            bool isMap = stored.NextMessagePackType == MessagePackType.Map;
            int count = isMap ? stored.ReadMapHeader() : stored.ReadArrayHeader();
            for (int i = 0; i < count; i++, stored.Skip())
            {
                // The type itself writes nil for a number that it leaves out.
                object key = isMap ? stored.ReadString()! : i;
                bool isGap = !isMap && stored.NextMessagePackType == MessagePackType.Nil && i < count - 1;
                if (!keys.Contains(key) && !isGap && !allowed.Contains(key.ToString()))
                {
                    throw new FormatException(key.ToString());
                }
            }
        }
    }
}
