using System.Globalization;

namespace Loom.Store.Audit;

/// <summary>
/// A place in the feed, the same on every member: the index of an entry of the log, and a part of it. The last part of
/// an entry with one write is <see cref="Whole"/>, so its place is also "behind this entry".
/// </summary>
internal readonly record struct AuditPosition(long Index, int Part)
{
    public const int Whole = int.MaxValue;

    /// <summary>Before the first entry.</summary>
    public static AuditPosition Start => Behind(0);

    public static AuditPosition Behind(long index) => new(index, Whole);

    /// <summary>Reads what <see cref="Cursor"/> writes. Null: it is no cursor.</summary>
    public static (ulong Cluster, AuditPosition At)? Parse(string cursor)
    {
        CultureInfo plain = CultureInfo.InvariantCulture;
        string[] fields = cursor.Split('-', 4);
        int part = Whole;
        return
            fields.Length is 2 or 3
            && ulong.TryParse(fields[0], NumberStyles.AllowHexSpecifier, plain, out ulong cluster)
            && long.TryParse(fields[1], NumberStyles.None, plain, out long index)
            && (fields.Length == 2 || int.TryParse(fields[2], NumberStyles.None, plain, out part))
            ? (cluster, new AuditPosition(index, part))
            : null;
    }

    /// <summary>It names the cluster, because a restored cluster uses the same indexes for other changes.</summary>
    public string Cursor(ulong cluster) =>
        Part == Whole
            ? string.Create(CultureInfo.InvariantCulture, $"{cluster:x}-{Index}")
            : string.Create(CultureInfo.InvariantCulture, $"{cluster:x}-{Index}-{Part}");

    public bool IsAfter(AuditPosition other) => Index > other.Index || (Index == other.Index && Part > other.Part);
}
