using System.Collections.Concurrent;
using NUnit.Framework;

namespace Loom.TestSupport;

/// <summary>
/// Collects what a sample prints, so that a test can compare it with the output that the page shows. Fixtures run in
/// parallel and cannot share the real console. So a fixture declares a static field of this type and names it
/// <c>Console</c>, which makes the <c>Console.WriteLine</c> of its samples come here.
/// </summary>
internal sealed class SampleConsole
{
    private readonly ConcurrentQueue<string> lines = new();

    public void WriteLine(object? value) => lines.Enqueue(value?.ToString() ?? "");

    /// <summary>
    /// Asserts that the lines printed since the last call are those of the <c>text</c> block that follows the mark
    /// <c>&lt;!-- prints: NAME --&gt;</c>.
    /// </summary>
    /// <param name="page">The path of the page, from the root of the repository.</param>
    /// <param name="name">The name in the mark.</param>
    public void AssertPageShows(string page, string name)
    {
        string[] printed = [.. lines];
        lines.Clear();

        string mark = $"<!-- prints: {name} -->\n```text\n";
        string[] parts = File.ReadAllText(Path.Combine(TestRun.Repository, page)).Split(mark);
        Assert.That(parts, Has.Length.EqualTo(2), $"{page} must have one block with the mark 'prints: {name}'.");
        string shown = parts[1].Split("\n```")[0];
        Assert.That(string.Join('\n', printed), Is.EqualTo(shown), $"{page}: {name}");
    }
}
