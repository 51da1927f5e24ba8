using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Keeps rows of one slot beyond the scan that has lent them.</summary>
/// <remarks>
/// It packs the needed columns of stored rows into a few arrays. With objects for each row, the garbage collector would take
/// longer than the join or the sort.
/// </remarks>
/// <param name="read">What is needed of the slot's table, or null if it holds something else.</param>
internal sealed class RowPack(TableRead? read)
{
    private const int MaxChunkBytes = 64 << 10;

    private TableRow? lent;
    private byte[] chunk = [];
    private int used;

    /// <summary>Returns a row. It is valid until the next call.</summary>
    public object? this[in Cell cell] =>
        cell.Length == 0
            ? cell.Holder
            : (lent ??= new(read!.Table)).Lend(default, new((byte[])cell.Holder!, cell.Start, cell.Length), 0);

    /// <summary>Keeps a row, and adds the memory that this has taken to <paramref name="bytes"/>.</summary>
    public Cell Add(object? row, ref long bytes)
    {
        if (row is not TableRow stored || read!.IsTarget)
        {
            bytes += Values.Weigh(row);
            return new((row as TableRow)?.Owned() ?? row, 0, 0);
        }

        int length = stored.SizeOf(read.Columns);
        if (length > chunk.Length - used)
        {
            chunk = GC.AllocateUninitializedArray<byte>(
                Math.Max(length, Math.Min(2 * (chunk.Length + length), MaxChunkBytes))
            );
            used = 0;
            bytes += chunk.Length;
        }

        stored.CopyTo(chunk.AsSpan(used, length), read.Columns);
        used += length;
        return new(chunk, used - length, length);
    }

    /// <summary>The place of a row: a part of an array, or an object if the length is 0.</summary>
    internal readonly record struct Cell(object? Holder, int Start, int Length);
}
