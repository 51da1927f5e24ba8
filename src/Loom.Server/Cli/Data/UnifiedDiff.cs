using DiffPlex;
using DiffPlex.Model;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Formats the lines that differ between two values as <c>diff -u</c> does. The library DiffPlex finds them.
/// </summary>
internal static class UnifiedDiff
{
    private const int Context = 3;

    // The time of a comparison grows with the square of the lines.
    private const int MaxLines = 10_000;

    /// <summary>
    /// Returns the lines of the diff, or one sentence if the values are binary or too long to compare by line.
    /// </summary>
    public static IEnumerable<string> Of(ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> after)
    {
        if (Text(before) is not { } old || Text(after) is not { } now)
        {
            return [$"Binary values differ: {before.Length} bytes before, {after.Length} bytes after"];
        }

        if (Math.Max(old.AsSpan().Count('\n'), now.AsSpan().Count('\n')) > MaxLines)
        {
            return
            [
                $"Values of more than {MaxLines} lines differ: {before.Length} bytes before, {after.Length} bytes after",
            ];
        }

        // Most values are one line without a line end. Only a difference in that end is worth a remark.
        bool endsDiffer = old.Length > 0 && now.Length > 0 && old.EndsWith('\n') != now.EndsWith('\n');
        DiffResult result = Differ.Instance.CreateDiffs(old, now, false, false, new Lines(endsDiffer));
        return Hunks(result.DiffBlocks).SelectMany(hunk => Write(result, hunk));
    }

    /// <summary>
    /// Returns the value as text, or null if it is not UTF-8 or has control characters that would affect a terminal.
    /// </summary>
    private static string? Text(ReadOnlyMemory<byte> value) =>
        DataWriter.TryText(value) is { } text
        && !text.Replace("\r\n", "\n", StringComparison.Ordinal).Any(c => char.IsControl(c) && c is not ('\n' or '\t'))
            ? text
            : null;

    /// <summary>
    /// Groups the changed blocks into hunks. Blocks whose context lines touch belong to the same hunk.
    /// </summary>
    private static List<List<DiffBlock>> Hunks(IEnumerable<DiffBlock> blocks)
    {
        List<List<DiffBlock>> hunks = [];
        foreach (DiffBlock block in blocks)
        {
            if (hunks.Count == 0 || block.DeleteStartA - End(hunks[^1][^1]) > 2 * Context)
            {
                hunks.Add([]);
            }

            hunks[^1].Add(block);
        }

        return hunks;
    }

    private static List<string> Write(DiffResult result, List<DiffBlock> hunk)
    {
        int first = Math.Max(0, hunk[0].DeleteStartA - Context);
        int end = Math.Min(result.PiecesOld.Count, End(hunk[^1]) + Context);
        int firstNew = first + hunk[0].InsertStartB - hunk[0].DeleteStartA;
        int countNew = end - first + hunk.Sum(block => block.InsertCountB - block.DeleteCountA);
        List<string> lines = [$"@@ -{Span(first, end - first)} +{Span(firstNew, countNew)} @@"];
        int at = first;
        foreach (DiffBlock block in hunk)
        {
            Add(' ', result.PiecesOld, at, block.DeleteStartA);
            Add('-', result.PiecesOld, block.DeleteStartA, at = End(block));
            Add('+', result.PiecesNew, block.InsertStartB, block.InsertStartB + block.InsertCountB);
        }

        Add(' ', result.PiecesOld, at, end);
        return lines;

        void Add(char sign, IReadOnlyList<string> pieces, int from, int to)
        {
            for (int i = from; i < to; i++)
            {
                lines.Add(sign + pieces[i].TrimEnd('\n'));
                if (!pieces[i].EndsWith('\n'))
                {
                    lines.Add(@"\ No newline at end of value");
                }
            }
        }
    }

    private static int End(DiffBlock block) => block.DeleteStartA + block.DeleteCountA;

    private static string Span(int first, int count) => $"{(count == 0 ? first : first + 1)},{count}";

    /// <summary>
    /// Splits a text into lines that keep their line ends. A last line without an end gets one, unless that end is a
    /// difference between the two values.
    /// </summary>
    private sealed class Lines(bool keepsOpenEnd) : IChunker
    {
        public IReadOnlyList<string> Chunk(string text)
        {
            string[] parts = text.Split('\n');
            string[] last = parts[^1].Length == 0 ? [] : [keepsOpenEnd ? parts[^1] : parts[^1] + "\n"];
            return [.. parts[..^1].Select(line => line + "\n"), .. last];
        }
    }
}
