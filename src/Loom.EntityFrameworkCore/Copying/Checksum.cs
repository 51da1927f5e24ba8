namespace Loom.EntityFrameworkCore.Copying;

/// <summary>The count of a table's rows, and a checksum of each column, so that a difference has a name.</summary>
/// <remarks>Providers order rows differently. So it adds up a hash of each value together with the key of its row.</remarks>
internal sealed class Checksum(TableCopy table)
{
    private const ulong FnvBasis = 0xCBF29CE484222325;
    private const ulong FnvPrime = 0x100000001B3;

    private readonly ulong[] sums = new ulong[table.Columns.Length];

    public long Rows { get; private set; }

    public void Add(object?[] row)
    {
        Rows++;
        ulong key = Hash(FnvBasis, table.KeyOf(row));
        for (int i = 0; i < sums.Length; i++)
        {
            sums[i] += table.Columns[i].TextOf(row[i]) is { } text ? Hash(key, text) : 0;
        }
    }

    public IEnumerable<ColumnCopy> ColumnsThatDiffer(Checksum other) =>
        table.Columns.Where((_, i) => sums[i] != other.sums[i]);

    /// <summary>FNV-1a, and then the last step of SplitMix64, without which two changes could cancel each other in a sum.</summary>
    private static ulong Hash(ulong hash, string text)
    {
        foreach (char letter in text)
        {
            hash = (hash ^ letter) * FnvPrime;
        }

        hash = (hash ^ (hash >> 30)) * 0xBF58476D1CE4E5B9;
        hash = (hash ^ (hash >> 27)) * 0x94D049BB133111EB;
        return hash ^ (hash >> 31);
    }
}
