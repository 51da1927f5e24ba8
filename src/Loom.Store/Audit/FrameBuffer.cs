using System.Buffers.Binary;
using System.Text;
using Loom.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.Audit;

/// <summary>Frames on their way to a file, in the bytes that <see cref="AuditFrame"/> reads.</summary>
internal sealed class FrameBuffer
{
    // Three bytes for each still fit a length of 16 bits. The ids of 1,024 leases fit.
    private const int MaxTextChars = 20_000;

    private byte[] bytes = new byte[4096];

    public TimeProvider Time { get; set; } = TimeProvider.System;

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Span => bytes.AsSpan(0, Length);

    /// <summary>The place of the first frame.</summary>
    public AuditPosition First { get; private set; }

    public bool HasRecord { get; private set; }

    /// <summary>It has a record that retention keeps longer.</summary>
    public bool HasAdministrative { get; private set; }

    public void Clear() => (Length, HasRecord, HasAdministrative) = (0, false, false);

    /// <summary>A frame of another file, as it is.</summary>
    public void AddCopy(AuditFrame frame)
    {
        First = Length == 0 ? frame.At : First;
        frame.Span.CopyTo(Take(frame.Length));
    }

    public void AddMark(AuditPosition previous, AuditPosition at, GapReason reason)
    {
        int begin = Begin(previous, at);
        bytes[begin + 9] = (byte)reason;
        End(begin);
    }

    public void AddRecord(
        AuditPosition previous,
        AuditPosition at,
        long clusterTime,
        long revision,
        in AuditChange change,
        ReadOnlySpan<Change> keys
    )
    {
        HasRecord = true;
        HasAdministrative |= AuditChange.IsAdministrative(change.Operation);
        int begin = Begin(previous, at);
        bytes[begin + 10] = (byte)change.Actor;
        BinaryPrimitives.WriteInt64LittleEndian(Take(8), clusterTime);
        BinaryPrimitives.WriteInt64LittleEndian(Take(8), revision);
        Add(change.Operation);
        Add(change.User);
        Take(1)[0] = (byte)change.Details.Length;
        foreach ((string name, string text) in change.Details)
        {
            Add(name);
            Add(text);
        }

        foreach (ref readonly Change key in keys)
        {
            Take(1)[0] = key.IsTombstone ? (byte)1 : (byte)0;
            key.Key.Span.CopyTo(Field(key.Key.Length));
        }

        End(begin);
    }

    private static void Write(Span<byte> to, AuditPosition position)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, position.Index);
        BinaryPrimitives.WriteInt32LittleEndian(to[8..], position.Part);
    }

    private int Begin(AuditPosition previous, AuditPosition at)
    {
        int begin = Length;
        First = begin == 0 ? at : First;
        Span<byte> header = Take(AuditFrame.HeaderBytes);
        header.Clear();
        header[8] = AuditFrame.Format;
        Write(header[12..], previous);
        Write(header[24..], at);
        BinaryPrimitives.WriteInt64LittleEndian(header[36..], Time.GetUtcNow().UtcTicks);
        return begin;
    }

    private void End(int begin)
    {
        Span<byte> frame = bytes.AsSpan(begin..Length);
        BinaryPrimitives.WriteInt32LittleEndian(frame[4..], frame.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Continue(0, frame[4..]));
    }

    private void Add(string text)
    {
        string kept = text.Length <= MaxTextChars ? text : text[..MaxTextChars] + " …";
        Encoding.UTF8.GetBytes(kept, Field(Encoding.UTF8.GetByteCount(kept)));
    }

    private Span<byte> Field(int length)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(Take(2), checked((ushort)length));
        return Take(length);
    }

    private Span<byte> Take(int count)
    {
        if (Length + count > bytes.Length)
        {
            Array.Resize(ref bytes, Math.Max(Length + count, 2 * bytes.Length));
        }

        Length += count;
        return bytes.AsSpan(Length - count, count);
    }
}
