using System.Globalization;

namespace Loom.Store.Storage;

/// <summary>
/// The directories <c>g-GENERATION</c> below the records directory. Each has the record files of one state, from its
/// opening or installation on.
/// </summary>
/// <param name="records">The records directory.</param>
internal sealed class RecordGenerations(string records)
{
    private const string Prefix = "g-";

    /// <summary>The greatest number that there is; 0: there is none.</summary>
    public long Last => All().DefaultIfEmpty(0).Max();

    /// <summary>Where a generation of records is.</summary>
    public static string PathOf(string records, long number) =>
        Path.Combine(records, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number}"));

    public string PathOf(long number) => PathOf(records, number);

    public List<long> All() =>
        [
            .. Directory
                .EnumerateDirectories(records, Prefix + "*")
                .Select(directory =>
                    long.TryParse(
                        Path.GetFileName(directory.AsSpan())[Prefix.Length..],
                        NumberStyles.None,
                        CultureInfo.InvariantCulture,
                        out long number
                    )
                        ? number
                        : 0
                )
                .Where(number => number > 0),
        ];

    public void Delete(Func<long, bool> which)
    {
        foreach (long one in All().Where(which))
        {
            Directory.Delete(PathOf(one), recursive: true);
        }
    }
}
