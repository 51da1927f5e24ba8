using System.Buffers;
using Loom.Store.Mvcc;
using MessagePack;

namespace Loom.Store.Repair;

/// <summary>Another member, as a source of records.</summary>
/// <param name="Name">For the log.</param>
/// <param name="Call">Sends a request of <see cref="RecordCopies"/>, and waits. Null: the member did not respond.</param>
internal sealed record CopySource(string Name, Func<byte[], ReadOnlyMemory<byte>?> Call);

/// <summary>
/// The RPC by which a member gets records from another (S9). A record has the same key and bytes on every member.
/// <code>
/// request  = [ main, sub, main, sub … ]
/// response = for each of the first keys: nil (no intact copy), or checksum (RecordChecksum) and bytes
/// </code>
/// </summary>
internal static class RecordCopies
{
    public const string Topic = "loom.records";

    /// <summary>Of one request.</summary>
    public const int MaxRecords = 1024;

    // A response ends with the record that passes this.
    private const int EnoughBytes = 1 << 20;

    /// <summary>Asks one member for records, in as many requests as it takes. False: it did not respond to all.</summary>
    /// <param name="source">The member.</param>
    /// <param name="wanted">At most <see cref="MaxRecords"/>.</param>
    /// <param name="take">Gets each copy that has come whole. False: it has no room for more.</param>
    public static bool Fetch(
        CopySource source,
        List<DamagedRecord> wanted,
        Func<DamagedRecord, ReadOnlyMemory<byte>, bool> take
    )
    {
        bool hasRoom = true;
        int next = 0;
        while (next < wanted.Count && hasRoom && source.Call(Request(wanted[next..])) is { IsEmpty: false } response)
        {
            for (MessagePackReader reader = new(response); !reader.End && next < wanted.Count; next++)
            {
                if (reader.TryReadNil())
                {
                    continue;
                }

                (uint checksum, byte[] copy) = (reader.ReadUInt32(), reader.ReadBytes()!.Value.ToArray());
                if (checksum != RecordChecksum.Of(wanted[next].At, copy))
                {
                    return false;
                }

                hasRoom &= take(wanted[next], copy);
            }
        }

        return next == wanted.Count;
    }

    /// <summary>It reads only what is here. So two members that lack the same record never wait for each other.</summary>
    public static byte[] Respond(IStoredRecords? records, ReadOnlyMemory<byte> request)
    {
        ArrayBufferWriter<byte> response = new();
        MessagePackReader reader = new(request);
        for (int left = reader.ReadArrayHeader() / 2; left > 0 && response.WrittenCount < EnoughBytes; left--)
        {
            RecordKey at = new(reader.ReadInt64(), reader.ReadInt32());
            MessagePackWriter writer = new(response);
            if (records is not null && records.TryReadIntact(at, out ReadOnlyMemory<byte> stored))
            {
                writer.Write(RecordChecksum.Of(at, stored.Span));
                writer.Write(stored.Span);
            }
            else
            {
                writer.WriteNil();
            }

            writer.Flush();
        }

        return response.WrittenSpan.ToArray();
    }

    private static byte[] Request(List<DamagedRecord> wanted)
    {
        ArrayBufferWriter<byte> request = new();
        MessagePackWriter writer = new(request);
        writer.WriteArrayHeader(2 * wanted.Count);
        foreach (DamagedRecord record in wanted)
        {
            writer.Write(record.At.Main);
            writer.Write(record.At.Sub);
        }

        writer.Flush();
        return request.WrittenSpan.ToArray();
    }
}
