using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Loom.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Events;

/// <summary>
/// An event of this member, with its encoding as a slot of 512 bytes (docs/contribute/data-files.md). The journal's
/// file and the response to another member are both sequences of such slots. Each slot has its own checksum, so damage
/// costs only one event.
/// </summary>
/// <param name="Number">A sequence number that grows with each event, also across restarts. Unlike the clock, it never
/// goes back.</param>
/// <param name="Time">When the event happened, by the clock of this member.</param>
/// <param name="Level">How serious the event is.</param>
/// <param name="Id">The id and the name of the kind of event.</param>
/// <param name="Text">The message, as one line.</param>
internal sealed record KeptEvent(long Number, DateTimeOffset Time, LogLevel Level, EventId Id, string Text)
{
    public const int SlotBytes = 512;
    private const int NameAt = 28;
    private const int MaxNameBytes = 44;
    private const int TextAt = NameAt + MaxNameBytes;
    private const int MaxTextBytes = SlotBytes - TextAt;
    private const byte Format = 1;

    /// <summary>Converts the event into its public form, with the name and the datacenter of its member.</summary>
    public LoomEvent Show(string member, string datacenter) =>
        new()
        {
            Time = Time,
            Member = member,
            Datacenter = datacenter,
            Level = Level,
            Id = Id.Id,
            Name = Id.Name ?? "",
            Text = Text,
        };

    /// <summary>
    /// Shortens an event's text so that it fits into the fixed size of an encoded event. It also replaces control
    /// characters with spaces, because peers choose parts of some texts.
    /// </summary>
    public static string Fit(string text)
    {
        const string More = " …";
        if (Encoding.UTF8.GetByteCount(text) > MaxTextBytes)
        {
            Span<byte> room = stackalloc byte[MaxTextBytes - Encoding.UTF8.GetByteCount(More)];
            _ = Utf8.FromUtf16(text, room, out int fitting, out _);
            text = text[..fitting] + More;
        }

        return text.Any(char.IsControl) ? string.Concat(text.Select(c => char.IsControl(c) ? ' ' : c)) : text;
    }

    /// <summary>
    /// Decodes one event from its 512 bytes. Returns null if they are empty, damaged, or of another format.
    /// </summary>
    public static KeptEvent? Read(ReadOnlySpan<byte> slot)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(slot) != Crc32C.Continue(0, slot[4..]) || slot[4] != Format)
        {
            return null;
        }

        long ticks = BinaryPrimitives.ReadInt64LittleEndian(slot[16..]);
        return ticks < 0 || ticks > DateTimeOffset.MaxValue.UtcTicks
            ? null
            : new KeptEvent(
                BinaryPrimitives.ReadInt64LittleEndian(slot[8..]),
                new DateTimeOffset(ticks, TimeSpan.Zero),
                (LogLevel)slot[5],
                new EventId(BinaryPrimitives.ReadInt32LittleEndian(slot[24..]), TextIn(slot[NameAt..TextAt])),
                Fit(TextIn(slot[TextAt..]))
            );
    }

    /// <summary>
    /// Decodes a sequence of events of 512 bytes each. The result has one element for each whole 512 bytes, which is
    /// null if they hold no readable event.
    /// </summary>
    public static KeptEvent?[] ReadAll(ReadOnlySpan<byte> slots)
    {
        KeptEvent?[] events = new KeptEvent?[slots.Length / SlotBytes];
        for (int i = 0; i < events.Length; i++)
        {
            events[i] = Read(slots.Slice(i * SlotBytes, SlotBytes));
        }

        return events;
    }

    public void Write(Span<byte> slot)
    {
        slot.Clear();
        slot[4] = Format;
        slot[5] = (byte)Level;
        BinaryPrimitives.WriteInt64LittleEndian(slot[8..], Number);
        BinaryPrimitives.WriteInt64LittleEndian(slot[16..], Time.UtcTicks);
        BinaryPrimitives.WriteInt32LittleEndian(slot[24..], Id.Id);
        _ = Utf8.FromUtf16(Id.Name, slot[NameAt..TextAt], out _, out _);
        _ = Utf8.FromUtf16(Text, slot[TextAt..], out _, out _);
        BinaryPrimitives.WriteUInt32LittleEndian(slot, Crc32C.Continue(0, slot[4..]));
    }

    private static string TextIn(ReadOnlySpan<byte> field) => Encoding.UTF8.GetString(field.TrimEnd((byte)0));
}
