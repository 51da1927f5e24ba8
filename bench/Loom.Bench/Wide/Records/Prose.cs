namespace Loom.Bench.Wide.Records;

/// <summary>Text that compresses about as well as real text, and costs nearly nothing to make.</summary>
internal static class Prose
{
    private static readonly string Corpus = Write();

    /// <summary>Returns the text of a number.</summary>
    public static string Of(long number, int length) =>
        Corpus.Substring((int)(Scatter.Of(number + length) % (ulong)(Corpus.Length - length)), length);

    private static string Write()
    {
        Random random = new(1);
        string[] words = [.. Enumerable.Range(0, 2000).Select(i => random.GetString("etaoinshrdlucmfw", 2 + (i % 8)))];

        // Few words are common, and most are rare.
        return string.Join(
            ' ',
            Enumerable.Range(0, 100_000).Select(_ => words[random.Next(random.Next(words.Length))])
        );
    }
}
