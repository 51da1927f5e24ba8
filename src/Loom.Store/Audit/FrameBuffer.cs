using System.Buffers.Binary;
using System.Text;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.Audit;

/// <summary>
/// Encodes audit records into frames, the checksummed units that audit files consist of, and buffers them until they
/// are written. <see cref="AuditFrame"/> decodes them.
/// </summary>
internal sealed class FrameBuffer
{
    // A longer text is cut off. At three bytes for each character, this still fits a length field of 16 bits, and it is
    // enough for the ids of 1,024 leases.
    private const int MaxTextChars = 20_000;

    private readonly WireWriter writer = new(keptBytes: int.MaxValue);

    public TimeProvider Time { get; set; } = TimeProvider.System;

    public int Length => writer.Length;

    public ReadOnlySpan<byte> Span => writer.Written;

    /// <summary>The position in the audit feed at which the buffered records start.</summary>
    public AuditPosition First { get; private set; }

    public bool HasRecord { get; private set; }

    /// <summary>Whether the buffer has an administrative record, which retention keeps longer.</summary>
    public bool HasAdministrative { get; private set; }

    public void Clear()
    {
        writer.Clear();
        HasRecord = false;
        HasAdministrative = false;
    }

    /// <summary>Adds an encoded audit record from another audit file to this buffer, unchanged.</summary>
    public void AddCopy(AuditFrame frame)
    {
        First = Length == 0 ? frame.At : First;
        writer.Bytes(frame.Span);
    }

    public void AddMark(AuditPosition previous, AuditPosition at, GapReason reason) =>
        End(Begin(previous, at, reason, actor: 0));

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
        int begin = Begin(previous, at, reason: 0, change.Actor);
        writer.Int64(clusterTime);
        writer.Int64(revision);
        Add(change.Operation);
        Add(change.User);
        writer.Byte((byte)change.Details.Length);
        foreach ((string name, string text) in change.Details)
        {
            Add(name);
            Add(text);
        }

        foreach (ref readonly Change key in keys)
        {
            writer.Bool(key.IsTombstone);
            writer.ShortBlob(key.Key.Span);
        }

        End(begin);
    }

    private int Begin(AuditPosition previous, AuditPosition at, GapReason reason, AuditActor actor)
    {
        int begin = Length;
        First = begin == 0 ? at : First;

        // Room for the checksum and the length, which are known at the end.
        writer.Int64(0);
        writer.Bytes([AuditFrame.Format, (byte)reason, (byte)actor, 0]);
        writer.Int64(previous.Index);
        writer.Int32(previous.Part);
        writer.Int64(at.Index);
        writer.Int32(at.Part);
        writer.Int64(Time.GetUtcNow().UtcTicks);
        return begin;
    }

    private void End(int begin)
    {
        Span<byte> frame = writer.Patch(begin);
        BinaryPrimitives.WriteInt32LittleEndian(frame[4..], frame.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Continue(0, frame[4..]));
    }

    private void Add(string text)
    {
        string kept = text.Length <= MaxTextChars ? text : text[..MaxTextChars] + " …";
        int length = Encoding.UTF8.GetByteCount(kept);
        writer.UInt16(length);
        Encoding.UTF8.GetBytes(kept, writer.Reserve(length));
    }
}
