using System.Buffers.Binary;
using System.Text;
using Loom.Platform;

namespace Loom.Store.Audit;

/// <summary>
/// Decodes one frame, which is the checksummed unit that audit files consist of (docs/contribute/data-files.md). A
/// frame holds an audit record, or is a mark, which only says how far the feed has come.
/// </summary>
/// <remarks>
/// Each frame also states that the feed has no record between <see cref="Previous"/> and <see cref="At"/>. So if a
/// frame goes missing, for whatever reason, the next frame reveals the gap.
/// </remarks>
internal readonly struct AuditFrame(byte[] bytes)
{
    public const int HeaderBytes = 44;
    public const byte Format = 1;

    // No frame that is written is this long, so a greater length is damage.
    private const int MaxBytes = 1 << 20;

    public AuditPosition Previous => PositionAt(12);

    public AuditPosition At => PositionAt(24);

    public DateTimeOffset Time => new(Int64At(36), TimeSpan.Zero);

    public bool IsMark => bytes.Length == HeaderBytes;

    /// <summary>
    /// Why audit records are missing just before this point of the feed, if its writer knew about the gap. Otherwise it
    /// is None.
    /// </summary>
    public GapReason Reason => (GapReason)bytes[9];

    public int Length => bytes.Length;

    public ReadOnlySpan<byte> Span => bytes;

    /// <inheritdoc cref="AuditChange.IsAdministrative"/>
    public bool IsAdministrative
    {
        get
        {
            int at = HeaderBytes + 16;
            return !IsMark && AuditChange.IsAdministrative(NextText(ref at));
        }
    }

    /// <summary>
    /// Reads the next checksummed unit from an audit file. Returns null at the end of the file, or if that unit is half
    /// written or damaged.
    /// </summary>
    public static AuditFrame? Read(Stream file)
    {
        Span<byte> head = stackalloc byte[8];
        if (file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) < head.Length)
        {
            return null;
        }

        int length = BinaryPrimitives.ReadInt32LittleEndian(head[4..]);
        if (length is < HeaderBytes or > MaxBytes)
        {
            return null;
        }

        byte[] bytes = new byte[length];
        head.CopyTo(bytes);
        Span<byte> rest = bytes.AsSpan(head.Length);
        bool isWhole =
            file.ReadAtLeast(rest, rest.Length, throwOnEndOfStream: false) == rest.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == Crc32C.Continue(0, bytes.AsSpan(4))
            && bytes[8] == Format;
        return isWhole ? new AuditFrame(bytes) : null;
    }

    /// <summary>
    /// Decodes these bytes of an audit file into an <c>AuditRecord</c>, with only the keys that start with
    /// <paramref name="prefix"/>. The bytes must hold a record, so <c>IsMark</c> must be false.
    /// </summary>
    public AuditRecord ToRecord(ulong cluster, ReadOnlySpan<byte> prefix)
    {
        int at = HeaderBytes + 16;
        string operation = NextText(ref at);
        string user = NextText(ref at);
        Dictionary<string, string> details = [];
        for (int left = bytes[at++]; left > 0; left--)
        {
            details[NextText(ref at)] = NextText(ref at);
        }

        List<ReadOnlyMemory<byte>> written = [],
            deleted = [];
        while (at < bytes.Length)
        {
            List<ReadOnlyMemory<byte>> keys = bytes[at++] == 0 ? written : deleted;
            ReadOnlyMemory<byte> key = Next(ref at);
            if (key.Span.StartsWith(prefix))
            {
                keys.Add(key);
            }
        }

        AuditActor actor = (AuditActor)bytes[10];
        return new AuditRecord
        {
            Cursor = At.Cursor(cluster),
            Time = Time,
            ClusterTime = TimeSpan.FromTicks(Int64At(HeaderBytes) / TimeSpan.NanosecondsPerTick),
            Revision = new Revision(Int64At(HeaderBytes + 8)),
            Actor = actor,
            User = actor == AuditActor.User ? user : null,
            Operation = operation,
            Details = details,
            WrittenKeys = written,
            DeletedKeys = deleted,
        };
    }

    private long Int64At(int at) => BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(at));

    private AuditPosition PositionAt(int at) =>
        new(Int64At(at), BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(at + 8)));

    private string NextText(ref int at) => Encoding.UTF8.GetString(Next(ref at).Span);

    private ReadOnlyMemory<byte> Next(ref int at)
    {
        int length = BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(at));
        at += 2 + length;
        return bytes.AsMemory(at - length, length);
    }
}
