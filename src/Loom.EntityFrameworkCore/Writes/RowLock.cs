using System.Globalization;
using System.IO.Hashing;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>What PostgreSQL would lock for a write: a row that is changed, or a key or unique value that is newly taken.</summary>
/// <remarks>Its names are hashes, so that a lock is short and leaves no data in the history. A collision only costs a wait.</remarks>
/// <param name="Space">Names the rows of one table, or the new values of one key or index.</param>
/// <param name="Id">Names the row or the value, or is <see cref="Whole"/>.</param>
internal readonly record struct RowLock(string Space, string Id)
{
    /// <summary>The id of a lock on all rows of a table.</summary>
    public const string Whole = "all";

    /// <summary>Whether it is on a new value. The store rejects a duplicate in any case, so such a lock may be left out.</summary>
    public bool IsClaim => Space[0] == 'n';

    public static RowLock OnRow(TableRow row) => new("r" + Hash(row.Table.Key.Prefix), Hash(row.Id.Span));

    public static RowLock OnValue(TableIndex index, ReadOnlySpan<byte> value) =>
        new("n" + Hash(index.Prefix), Hash(value));

    public bool Overlaps(RowLock other) => Space == other.Space && (Id == other.Id || Id == Whole || other.Id == Whole);

    private static string Hash(ReadOnlySpan<byte> bytes) =>
        XxHash3.HashToUInt64(bytes).ToString("x16", CultureInfo.InvariantCulture);
}
