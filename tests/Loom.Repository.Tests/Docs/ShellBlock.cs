namespace Loom.Repository.Tests.Docs;

/// <summary>One block of shell commands of a page, with the marks above it (CONTRIBUTING.md, Commands in pages).</summary>
/// <param name="Line">The line of its opening fence, from 1.</param>
/// <param name="Commands">Its lines, without the indentation of a list.</param>
internal sealed record ShellBlock(int Line, string Commands)
{
    /// <summary>Commands that the reader does not see. They run before the block.</summary>
    public IReadOnlyList<string> Before { get; init; } = [];

    /// <summary>Commands that the reader does not see. They run after the block, and must succeed.</summary>
    public IReadOnlyList<string> After { get; init; } = [];

    /// <summary>Texts that the block must print, on standard output or standard error.</summary>
    public IReadOnlyList<string> Output { get; init; } = [];

    /// <summary>All of its standard output; null: the page does not show it.</summary>
    public string? WholeOutput { get; init; }

    public int ExitCode { get; init; }

    /// <summary>It does not end by itself, so the page goes on beside it.</summary>
    public bool IsBackground { get; init; }

    /// <summary>The test class or the script that runs these commands in the runner's place.</summary>
    public string? TestedBy { get; init; }

    /// <summary>Why no test runs it.</summary>
    public string? NotRun { get; init; }

    public bool IsForRunner => TestedBy is null && NotRun is null;
}
