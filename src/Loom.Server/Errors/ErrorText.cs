namespace Loom.Server.Errors;

/// <summary>
/// Prints an error for a person: one <c>error</c> line with code, cause and outcome, and one <c>hint</c> line with the
/// fix.
/// </summary>
internal static class ErrorText
{
    public static void Write(TextWriter output, string problem, string? fix, string? code = null)
    {
        problem = TerminalText.Cell(problem);
        output.WriteLine(code is null ? $"error: {problem}" : $"error {code}: {problem}");
        if (!string.IsNullOrEmpty(fix))
        {
            output.WriteLine($"hint: {TerminalText.Cell(fix)}");
        }
    }

    /// <summary>
    /// Prints an error of the store. It needs no hint line, because its message already has cause, outcome and fix.
    /// </summary>
    public static void Write(TextWriter output, LoomException exception) =>
        Write(output, exception.Text, null, LoomError.NameOf(exception.Code));

    /// <summary>
    /// Returns the explanation of an error code, written as <c>LOOM1007</c> or <c>1007</c>, or null if the code is
    /// unknown.
    /// </summary>
    public static LoomError? Find(string code) =>
        LoomError.All.FirstOrDefault(error =>
            string.Equals(error.Name, code, StringComparison.OrdinalIgnoreCase)
            || error.Name.AsSpan("LOOM".Length).SequenceEqual(code)
        );

    /// <summary>
    /// Returns the fix for an error code in the form of a hint line, which starts in lower case and has no final
    /// period. Returns null if the code is unknown.
    /// </summary>
    public static string? Hint(string code) =>
        Find(code)?.Fix is { } fix ? char.ToLowerInvariant(fix[0]) + fix[1..^1] : null;
}
