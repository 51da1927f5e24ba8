using System.Globalization;
using System.Text;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Writes one man page in roff. All text is escaped here, so no help text can become a request to the formatter.
/// </summary>
internal sealed class Roff
{
    private readonly StringBuilder page = new();

    public Roff(string name, string date, string source, string summary)
    {
        page.Append(CultureInfo.InvariantCulture, $".TH \"{Escape(name.ToUpperInvariant())}\" 1 ");
        page.Append(CultureInfo.InvariantCulture, $"\"{Escape(date)}\" \"{Escape(source)}\" \"Loom Manual\"\n");

        // Turn hyphenation off, because a flag that is split over two lines can neither be found nor copied.
        page.Append(".nh\n.ad l\n");
        Section("NAME");
        Line($"{name} - {summary}");
    }

    public void Section(string title) => page.Append(".SH ").Append(Escape(title)).Append('\n');

    /// <summary>Adds a paragraph. It keeps the line breaks of the text, which may be an example.</summary>
    public void Paragraph(string text)
    {
        string before = ".PP\n";
        foreach (string line in text.ReplaceLineEndings("\n").Split('\n'))
        {
            page.Append(before);
            Line(line);
            before = ".br\n";
        }
    }

    /// <summary>Adds a list item: a term in bold, its value in italics, and its explanation below.</summary>
    public void Item(string term, string value, string text)
    {
        page.Append(".TP\n\\fB").Append(Escape(term)).Append("\\fR");
        page.Append(value.Length > 0 ? $" \\fI{Escape(value)}\\fR\n" : "\n");
        Line(text);
    }

    public override string ToString() => page.ToString();

    private static string Escape(string text) =>
        string.Concat(
            text.ReplaceLineEndings(" ")
                .EnumerateRunes()
                .Select(rune =>
                    rune.Value switch
                    {
                        '\\' => "\\e",
                        '-' => "\\-",
                        '"' => "\\(dq",
                        '\'' => "\\(aq",
                        '`' => "\\(ga",
                        > 126 => $"\\[u{rune.Value:X4}]",
                        _ => rune.ToString(),
                    }
                )
        );

    private void Line(string text)
    {
        // Long lists, such as one of members, may break after their commas.
        string line = Escape(text.TrimEnd()).Replace(",", ",\\:", StringComparison.Ordinal);
        page.Append(line is "" or ['.', ..] ? "\\&" : "").Append(line).Append('\n');
    }
}
