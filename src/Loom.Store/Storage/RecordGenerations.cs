using System.Globalization;

namespace Loom.Store.Storage;

/// <summary>
/// Lists and deletes the directories <c>g-GENERATION</c> in the records directory. Each generation holds the record
/// files of one state, which started empty or from an installed snapshot.
/// </summary>
/// <param name="records">The path of the records directory.</param>
internal sealed class RecordGenerations(string records)
{
    private const string Prefix = "g-";

    /// <summary>
    /// The highest number of an existing directory <c>g-GENERATION</c> of record files, or 0 if there is none.
    /// </summary>
    public long Last => All().DefaultIfEmpty(0).Max();

    /// <summary>Returns the path of a generation's directory.</summary>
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
