using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>Gives an upper bound for the bytes of records that a payload may become, without decoding it.</summary>
/// <remarks>
/// A put becomes one record with the same key and value. A transaction may become many, and in the worst case a put of
/// 10 bytes in the payload takes 72 in the store.
/// </remarks>
internal static class RecordSpace
{
    /// <summary>The bytes that Loom's header and FASTER add to each record, rounded up.</summary>
    public const int PerRecord = RecordCodec.HeaderBytes + 51;

    private const int PerByteOfTransaction = 8;

    public static long Of(ReadOnlySpan<byte> payload) =>
        CommandWriter.KindOf(payload) switch
        {
            CommandKind.Put => payload.Length + PerRecord,

            // An undefined kind is damaged or of a newer version. It fails to decode, so it writes no record.
            CommandKind kind when Enum.IsDefined(kind) && kind.Has(CommandTraits.WritesRecords) =>
                (long)PerByteOfTransaction * payload.Length,
            _ => 0,
        };
}
