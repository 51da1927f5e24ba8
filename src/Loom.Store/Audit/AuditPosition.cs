using System.Globalization;

namespace Loom.Store.Audit;

/// <summary>
/// A position in the audit feed, which is the same on every member: the index of a log entry, and the number of a part
/// of that entry. If an entry has one write, its last part has the number <see cref="Whole"/>, so that position also
/// means "after this entry".
/// </summary>
internal readonly record struct AuditPosition(long Index, int Part)
{
    public const int Whole = int.MaxValue;

    /// <summary>The position before the first entry.</summary>
    public static AuditPosition Start => Behind(0);

    public static AuditPosition Behind(long index) => new(index, Whole);

    /// <summary>
    /// Parses a text that <see cref="Cursor"/> has returned. Returns null if the text is not a cursor.
    /// </summary>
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

    /// <summary>
    /// Returns this position as the cursor text that users see. It includes the cluster id, because a restored cluster
    /// uses the same indexes for other changes.
    /// </summary>
    public string Cursor(ulong cluster) =>
        Part == Whole
            ? string.Create(CultureInfo.InvariantCulture, $"{cluster:x}-{Index}")
            : string.Create(CultureInfo.InvariantCulture, $"{cluster:x}-{Index}-{Part}");

    public bool IsAfter(AuditPosition other) => Index > other.Index || (Index == other.Index && Part > other.Part);
}
