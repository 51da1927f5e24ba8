using System.Collections;
using System.Text;
using Loom.Platform;

namespace Loom.Server.Hosting;

/// <summary>Standard error, when systemd's journal reads it. The journal takes a line's priority from its prefix.</summary>
internal sealed class JournalWriter(TextWriter inner) : TextWriter
{
    public override Encoding Encoding => inner.Encoding;

    /// <summary>Every descendant of a service inherits the variable, so the stream that it names must be this one.</summary>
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
