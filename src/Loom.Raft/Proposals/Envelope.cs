using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Raft.Proposals;

/// <summary>
/// Encodes and verifies the body of a proposed entry: a header with the write's id and a checksum, and then the
/// payload.
/// </summary>
/// <remarks>
/// <para>The proposer makes the body. The leader verifies a forwarded body before the append, and each replica verifies
/// every body before it applies the entry. So a bit that flips in memory or on the way is never applied (rule L10). All
/// integers are little-endian:</para>
/// <code>
///  0        2   3   4            8               16              24              32
/// +--------+---+---+------------+---------------+---------------+---------------+----------
/// | "LE"   | 1 | n | CRC32C     | session  i64  | sequence i64  | floor    i64  | payload …
/// +--------+---+---+------------+---------------+---------------+---------------+----------
///   magic  ver       over kind, bytes 0-3 and everything from 8 on
///
/// n: the number of further writes that share the entry, each with the next sequence (see EntryParts)
///
///              session          sequence                  floor
/// Command      its session      its number in it          all lower sequences are settled (rule P1)
/// OpenSession  0                nonce                     incarnation of the process; payload: member id u64
/// </code>
/// <para>The entry's kind is stored in the header that the core writes, but this checksum covers it too, so a body
/// cannot change its meaning on the way. No-ops and configurations are made by the core, and have no envelope.</para>
/// </remarks>
internal static class Envelope
{
    public const int HeaderBytes = 32;

    private const ushort Magic = 'L' | ('E' << 8);
    private const byte Version = 1;

    /// <summary>The length of the payload of an entry that opens a session. That payload is a member id.</summary>
    public const int OpenSessionPayloadBytes = 8;

    /// <summary>
    /// The length of the payload that opens a client's session: the member id 0, and the account that is charged.
    /// </summary>
    public const int ClientSessionPayloadBytes = 16;

    /// <summary>
    /// Returns whether the body of an entry of this kind is an envelope, which means that it starts with a header with
    /// the proposal's id and a checksum.
    /// </summary>
    public static bool Has(EntryKind kind) => kind is EntryKind.Command or EntryKind.OpenSession;

    public static byte[] Encode(EntryKind kind, ProposalId id, long floor, ReadOnlySpan<byte> payload) =>
        Seal(kind, id, floor, new ProposalBody(payload));

    /// <summary>
    /// Writes the header with the proposal's id and a checksum in front of the payload, and returns the bytes of both
    /// as the body of an entry. From now on the bytes must not change.
    /// </summary>
    public static byte[] Seal(EntryKind kind, ProposalId id, long floor, ProposalBody body, int writes = 1)
    {
        Span<byte> span = body.Bytes;
        BinaryPrimitives.WriteUInt16LittleEndian(span, Magic);
        span[2] = Version;
        span[3] = (byte)(writes - 1);
        BinaryPrimitives.WriteInt64LittleEndian(span[8..], id.Session);
        BinaryPrimitives.WriteInt64LittleEndian(span[16..], id.Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(span[24..], floor);
        BinaryPrimitives.WriteUInt32LittleEndian(span[4..], Checksum(kind, span));
        return body.Bytes;
    }

    /// <summary>
    /// Reads from an entry's body the write's id, and the sequence below which its sender retries nothing, without
    /// verifying the checksum. Use it to find the sender of an entry that is already in the log.
    /// </summary>
    public static EnvelopeHeader ReadHeader(ReadOnlySpan<byte> body) =>
        new(
            new ProposalId(
                BinaryPrimitives.ReadInt64LittleEndian(body[8..]),
                BinaryPrimitives.ReadInt64LittleEndian(body[16..])
            ),
            BinaryPrimitives.ReadInt64LittleEndian(body[24..])
        );

    /// <summary>
    /// Returns whether a body has the right magic, version, length and checksum. If not, it is damaged or of an unknown
    /// version, and <paramref name="problem"/> says which.
    /// </summary>
    public static bool Verify(EntryKind kind, ReadOnlySpan<byte> body, out string problem)
    {
        problem = "";
        if (!Has(kind))
        {
            problem = $"an entry of kind {kind} is not a proposal";
        }
        else if (
            body.Length < HeaderBytes
            || (
                kind == EntryKind.OpenSession
                && body.Length - HeaderBytes is not (OpenSessionPayloadBytes or ClientSessionPayloadBytes)
            )
        )
        {
            problem = $"a body of {body.Length} bytes is no envelope of kind {kind}";
        }
        else if (BinaryPrimitives.ReadUInt16LittleEndian(body) != Magic || body[2] != Version)
        {
            problem = $"unknown envelope format {body[0]:x2}{body[1]:x2} version {body[2]}";
        }
        else if (BinaryPrimitives.ReadUInt32LittleEndian(body[4..]) is var stored && stored != Checksum(kind, body))
        {
            problem = $"checksum is {Checksum(kind, body):x8} where {stored:x8} is stored";
        }
        else if (
            CountOf(body) is > 1 and int writes
            && (kind != EntryKind.Command || !EntryParts.AreWhole(body[HeaderBytes..], writes))
        )
        {
            problem = $"it does not hold the {writes} writes that it names";
        }

        return problem.Length == 0;
    }

    /// <summary>Returns the number of writes that share the entry with this body.</summary>
    public static int CountOf(ReadOnlySpan<byte> body) => body[3] + 1;

    public static ReadOnlyMemory<byte> Payload(ReadOnlyMemory<byte> body) => body[HeaderBytes..];

    /// <summary>
    /// Returns the CRC32C of the kind and of the whole body, except for the four bytes that store the checksum.
    /// </summary>
    private static uint Checksum(EntryKind kind, ReadOnlySpan<byte> body)
    {
        uint crc = Crc32C.Append(Crc32C.Start, (byte)kind);
        crc = Crc32C.Append(crc, body[..4]);
        return ~Crc32C.Append(crc, body[8..]);
    }
}

/// <summary>The id of the write in an envelope, and the sequence below which its sender will retry nothing.</summary>
internal readonly record struct EnvelopeHeader(ProposalId Id, long Floor);
