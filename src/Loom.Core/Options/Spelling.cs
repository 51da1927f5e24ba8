namespace Loom.Core.Options;

/// <summary>Suggests a known word for a misspelt one, for a "did you mean" in a message.</summary>
internal static class Spelling
{
    /// <summary>Returns the nearest of the known words, or null if none is near enough.</summary>
    public static string? Nearest(string word, IEnumerable<string> known) =>
        known
            .Where(one => Distance(word, one) <= Math.Max(word.Length > 4 ? 2 : 1, word.Length / 3))
            .MinBy(one => Distance(word, one));

    /// <summary>
    /// Returns the edit distance between two words. A swap of neighbours counts as one edit, and case is ignored.
    /// </summary>
    private static int Distance(string a, string b)
    {
        int[,] d = new int[a.Length + 1, b.Length + 1];
        for (int i = 0; i <= a.Length; i++)
        {
            for (int j = 0; j <= b.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    d[i, j] = i + j;
                    continue;
                }

                int cost = char.ToUpperInvariant(a[i - 1]) == char.ToUpperInvariant(b[j - 1]) ? 0 : 1;
                d[i, j] = Math.Min(Math.Min(d[i - 1, j] + 1, d[i, j - 1] + 1), d[i - 1, j - 1] + cost);
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                {
                    d[i, j] = Math.Min(d[i, j], d[i - 2, j - 2] + 1);
                }
            }
        }

        return d[a.Length, b.Length];
    }
}
