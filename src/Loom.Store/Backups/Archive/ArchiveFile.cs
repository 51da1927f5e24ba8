using System.Globalization;
using System.Text.RegularExpressions;

namespace Loom.Store.Backups;

/// <summary>
/// A file of the archive, as its name describes it. A <i>base</i> is a backup of the whole state, and a <i>piece</i>
/// has entries of the log. The names alone show what can be restored, so a listing needs no key.
/// <code>loom-gGENERATION-CLUSTER-AFTER-LAST-rREVISION-TIME-eELAPSED-WRITER.base (or .log)</code>
/// </summary>
internal sealed partial record ArchiveFile
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmssfff'Z'";

    /// <summary>The number of the <see cref="ArchiveGeneration"/>.</summary>
    public required long Generation { get; init; }

    public required ulong Cluster { get; init; }

    public bool IsBase { get; init; }

    /// <summary>The index before the first entry of a piece. For a base it equals <see cref="Last"/>.</summary>
    public long After { get; init; }

    /// <summary>The index of the last entry that the file includes.</summary>
    public long Last { get; init; }

    /// <summary>The revision of a base. For a piece, it is roughly that of its last entry, or else lower.</summary>
    public long Revision { get; init; }

    /// <summary>
    /// For a piece, the date until which the archive is complete with it. For a base, a date after all its writes.
    /// It is in milliseconds since 1970.
    /// </summary>
    public long Date { get; init; }

    /// <summary>The cluster time in seconds. Retention goes by it, because a date can be wrong (rule B5).</summary>
    public long Elapsed { get; init; }

    /// <summary>The member that wrote the file. So two members never write the same name.</summary>
    public ulong Writer { get; init; }

    /// <summary>The length of the file, which is not part of its name.</summary>
    public long Bytes { get; init; }

    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(Date);

    public string Name =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"loom-g{Generation:d4}-{Cluster:x}-{After:d12}-{Last:d12}-r{Revision}-{Time.ToString(TimeFormat, CultureInfo.InvariantCulture)}-e{Elapsed}-{Writer:x}.{(IsBase ? "base" : "log")}"
        );

    /// <summary>Parses a file name. Returns null unless a member would write exactly this name.</summary>
    public static ArchiveFile? Parse(string name, long bytes = 0)
    {
        CultureInfo invariant = CultureInfo.InvariantCulture;
        if (
            Pattern().Match(name) is not { Success: true, Groups: var parts }
            || !DateTimeOffset.TryParseExact(
                parts[6].Value,
                TimeFormat,
                invariant,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time
            )
        )
        {
            return null;
        }

        long Number(int part) => long.TryParse(parts[part].ValueSpan, invariant, out long number) ? number : -1;
        ulong Id(int part) => ulong.Parse(parts[part].ValueSpan, NumberStyles.HexNumber, invariant);
        ArchiveFile file = new()
        {
            Generation = Number(1),
            Cluster = Id(2),
            After = Number(3),
            Last = Number(4),
            Revision = Number(5),
            Date = time.ToUnixTimeMilliseconds(),
            Elapsed = Number(7),
            Writer = Id(8),
            IsBase = parts[9].Value == "base",
            Bytes = bytes,
        };
        return file.Name == name ? file : null;
    }

    [GeneratedRegex(
        @"^loom-g(\d+)-([0-9a-f]{1,16})-(\d+)-(\d+)-r(\d+)-(\d{8}T\d{9}Z)-e(\d+)-([0-9a-f]{1,16})\.(base|log)$"
    )]
    private static partial Regex Pattern();
}
