using System.Buffers;
using Loom.Core.Commands;
using Loom.Store.Mvcc;
using MessagePack;
using SerializerFoundation;

namespace Loom.Store.Repair;

/// <summary>Another member from which copies of records can be fetched.</summary>
/// <param name="Name">The member's name, for log messages.</param>
/// <param name="Call">Sends a request of <see cref="RecordCopies"/>, and blocks until the response arrives. It returns
/// null if the member did not respond.</param>
internal sealed record CopySource(string Name, Func<byte[], ReadOnlyMemory<byte>?> Call);

/// <summary>
/// Encodes and decodes the RPC with which a member fetches records from another (rule S9). A record has the same
/// position and the same bytes on every member.
/// <code>
/// request  = [ main, sub, main, sub … ]
/// response = for each of the first keys: nil (no intact copy), or checksum (RecordChecksum) and bytes
/// </code>
/// No member can call an observer. So an observer sends an <i>offer</i>, which is the member's last request and the
/// observer's response to it. The first offer is empty. The member responds with its next request, or with nothing.
/// </summary>
internal static class RecordCopies
{
    public const string Topic = "loom.records";
    public const string OfferTopic = "loom.records.offer";

    /// <summary>The maximum number of records in one request.</summary>
    public const int MaxRecords = 1024;

    // A response ends with the record that takes it beyond this size.
    private const int EnoughBytes = 1 << 20;

    /// <summary>Asks one member for copies of records, in as many requests as that takes.</summary>
    /// <param name="source">The member to ask.</param>
    /// <param name="wanted">The damaged records, at most <see cref="MaxRecords"/>.</param>
    /// <param name="take">Receives each copy that has arrived intact. It returns false if it has no space for
    /// more.</param>
    /// <returns>False if the member has not responded for all of the records.</returns>
    public static bool Fetch(
        CopySource source,
        List<DamagedRecord> wanted,
        Func<DamagedRecord, ReadOnlyMemory<byte>, bool> take
    )
    {
        int next = 0;
        bool goesOn = true;
        while (
            goesOn
            && next < wanted.Count
            && source.Call(Request([.. wanted[next..].Select(one => one.At)])) is { IsEmpty: false } response
        )
        {
            int first = next;
            next += Read(
                response,
                wanted.Count - first,
                i => wanted[first + i].At,
                (i, copy) => goesOn &= take(wanted[first + i], copy),
                out bool isWhole
            );
            goesOn &= isWhole;
        }

        return next == wanted.Count;
    }

    public static byte[] Request(ReadOnlySpan<RecordKey> wanted)
    {
        ArrayBufferWriter<byte> request = new();
        BufferWriterWriteBuffer writer = new(request);
        writer.WriteArrayHeader(2 * wanted.Length);
        foreach (RecordKey at in wanted)
        {
            writer.WriteInt64(at.Main);
            writer.WriteInt32(at.Sub);
        }

        writer.Flush();
        return request.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Passes the copies of lost records that an observer has sent in <paramref name="offer"/> to the repair. Returns
    /// the encoded request for the next lost records after those, or empty if there is nothing more to ask for.
    /// </summary>
    public static byte[] TakeOffer(RecordRepair repair, ReadOnlyMemory<byte> offer)
    {
        SliceReader reader = new(offer);
        RecordKey[] asked = offer.IsEmpty ? [] : KeysOf(ref reader);
        bool hasRoom = true;
        int answered = Read(
            offer[(int)reader.BytesConsumed..],
            asked.Length,
            i => asked[i],
            (i, copy) => hasRoom &= repair.TakeOffer(asked[i], copy),
            out _
        );
        RecordKey[] next =
        [
            .. repair
                .Offerable()
                .Where(at => hasRoom && (answered == 0 ? offer.IsEmpty : at.CompareTo(asked[answered - 1]) > 0))
                .Take(MaxRecords),
        ];
        return next.Length == 0 ? [] : Request(next);
    }

    /// <summary>
    /// Returns the response to a request for records. It reads only what is intact here and starts no fetch, so two
    /// members that lack the same record never wait for each other.
    /// </summary>
    public static byte[] Respond(IStoredRecords? records, ReadOnlyMemory<byte> request)
    {
        ArrayBufferWriter<byte> response = new();
        SliceReader reader = new(request);
        foreach (RecordKey at in KeysOf(ref reader).TakeWhile(_ => response.WrittenCount < EnoughBytes))
        {
            BufferWriterWriteBuffer writer = new(response);
            if (records is not null && records.TryReadIntact(at, out ReadOnlyMemory<byte> stored))
            {
                writer.WriteUInt32(RecordChecksum.Of(at, stored.Span));
                writer.WriteBinary(stored.Span);
            }
            else
            {
                writer.WriteNil();
            }

            writer.Flush();
        }

        return response.WrittenSpan.ToArray();
    }

    private static RecordKey[] KeysOf(ref SliceReader request)
    {
        RecordKey[] keys = new RecordKey[Math.Min(MaxRecords, request.ReadArrayHeader() / 2)];
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = new(request.ReadInt64(), request.ReadInt32());
        }

        return keys;
    }

    /// <summary>
    /// Decodes the response to a request for <paramref name="asked"/> damaged records, and passes each copy in it to
    /// <paramref name="take"/>. Returns for how many records the response has an answer. It stops before a copy whose
    /// checksum is wrong, and <paramref name="isWhole"/> is then false.
    /// </summary>
    private static int Read(
        ReadOnlyMemory<byte> response,
        int asked,
        Func<int, RecordKey> keyOf,
        Action<int, byte[]> take,
        out bool isWhole
    )
    {
        int next = 0;
        isWhole = true;
        for (SliceReader reader = new(response); !reader.End && next < asked; next++)
        {
            if (reader.TryReadNil())
            {
                continue;
            }

            uint checksum = reader.ReadUInt32();
            byte[] copy = reader.ReadSlice().ToArray();
            if (!(isWhole = checksum == RecordChecksum.Of(keyOf(next), copy)))
            {
                break;
            }

            take(next, copy);
        }

        return next;
    }
}
