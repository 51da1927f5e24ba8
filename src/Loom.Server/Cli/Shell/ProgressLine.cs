using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// A progress bar: one line of standard error that is redrawn in place. It neither hides nor moves the cursor, so a
/// command that is killed leaves the terminal as it was.
/// </summary>
/// <param name="error">Standard error.</param>
/// <param name="columns">Returns the width of its terminal, or 0 if nothing should be drawn.</param>
internal sealed class ProgressLine(TextWriter error, Func<int> columns)
{
    private const int Cells = 20;
    private const int PauseMilliseconds = 100;
    private const string EraseRest = "\e[K";

    private readonly Lock gate = new();
    private string? shown;
    private long shownAt;

    /// <summary>
    /// Draws the progress bar on the terminal, at most ten times a second while the text of <paramref name="step"/>
    /// stays the same.
    /// </summary>
    /// <param name="step">What is being done.</param>
    /// <param name="share">The progress from 0 to 1, or null if it is not known.</param>
    /// <param name="detail">The text after the bar.</param>
    public void Show(string step, double? share, string detail = "")
    {
        lock (gate)
        {
            long now = Environment.TickCount64;
            if ((step == shown && now - shownAt < PauseMilliseconds) || columns() is not (> 1 and int width))
            {
                return;
            }

            shown = step;
            shownAt = now;
            string line = TerminalText.Cell(
                $"{step}{(share is { } known ? Bar(Math.Clamp(known, 0, 1)) : "")} {detail}"
            );

            // Cut the line to the terminal's width, because a line that wraps cannot be redrawn.
            error.Write($"\r{line[..Math.Min(line.Length, width - 1)]}{EraseRest}");
            error.Flush();
        }
    }

    /// <summary>
    /// Returns an <see cref="IProgress{T}"/> that draws the progress bar with the label <paramref name="step"/>, for
    /// work that reports its own progress from 0 to 1.
    /// </summary>
    public IProgress<double> Of(string step) => new Step(this, step);

    /// <summary>Erases the progress bar from the terminal. Call it before anything else is written there.</summary>
    public void Clear()
    {
        lock (gate)
        {
            if (shown is not null)
            {
                shown = null;
                error.Write("\r" + EraseRest);
                error.Flush();
            }
        }
    }

    private static string Bar(double share) =>
        $" [{new string('#', (int)(share * Cells)).PadRight(Cells, '-')}] {(int)(share * 100), 3}%";

    // We do not use Progress<T>, because it reports later on another thread, perhaps after the line was cleared.
    private sealed class Step(ProgressLine line, string step) : IProgress<double>
    {
        public void Report(double value) => line.Show(step, value);
    }
}
