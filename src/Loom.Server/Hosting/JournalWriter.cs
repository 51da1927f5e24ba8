using System.Collections;
using System.Text;
using Loom.Platform;

namespace Loom.Server.Hosting;

/// <summary>
/// Wraps standard error when systemd's journal reads it, and starts each line with the prefix from which the journal
/// takes the line's priority.
/// </summary>
internal sealed class JournalWriter(TextWriter inner) : TextWriter
{
    public override Encoding Encoding => inner.Encoding;

    /// <summary>
    /// Returns a <see cref="JournalWriter"/> around <paramref name="error"/> if the journal reads standard error, and
    /// the unchanged writer otherwise.
    /// </summary>
    /// <remarks>
    /// Every descendant of a service inherits <c>JOURNAL_STREAM</c>, so we check that the variable names this very
    /// stream.
    /// </remarks>
    public static TextWriter IfRead(TextWriter error, IDictionary environment) =>
        NativeCalls.IsLinux
        && environment["JOURNAL_STREAM"] is string stream
        && stream.Split(':') is [_, var inode]
        && new FileInfo(NativeCalls.OfThisProcess("fd/2")).LinkTarget?.EndsWith($":[{inode}]", StringComparison.Ordinal)
            == true
            ? new JournalWriter(error)
            : error;

    public override void Write(char value) => inner.Write(value);

    public override void WriteLine(string? value)
    {
        string[] words = (value ?? "").Split([' ', ':'], 3, StringSplitOptions.RemoveEmptyEntries);
        string priority = words switch
        {
            ["error" or "hint", ..] or ["loom", "error", ..] => "<3>",
            ["loom", "warning" or "waiting", ..] => "<4>",
            _ => "<6>",
        };
        inner.WriteLine(priority + value?.ReplaceLineEndings(NewLine + priority));
    }
}
