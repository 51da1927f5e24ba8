namespace Loom.Server.Errors;

/// <summary>
/// Writes control characters as \xNN. Names, keys and messages come from other users of the store, and a terminal would
/// obey their control codes. The code that prints calls this, so that no command can forget it.
/// </summary>
internal static class TerminalText
{
    /// <summary>Escapes all control characters, so that the text stays in its line and its column.</summary>
    public static string Cell(string text) => Escape(text, char.IsControl);

    /// <summary>Escapes all control characters but line ends and tabs, for a text that has its own layout.</summary>
    public static string Lines(string text) =>
        Escape(text.Replace(Environment.NewLine, "\n", StringComparison.Ordinal), static one =>
            char.IsControl(one) && one is not ('\n' or '\t')
        );

    private static string Escape(string text, Func<char, bool> isEscaped) =>
        text.Any(isEscaped)
            ? string.Concat(text.Select(one => isEscaped(one) ? $"\\x{(int)one:x2}" : one.ToString()))
            : text;
}
