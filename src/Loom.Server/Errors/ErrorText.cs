namespace Loom.Server.Errors;

/// <summary>
/// Errors for people: one <c>error</c> line (code, cause, outcome), one <c>hint</c> line with the fix.
/// </summary>
internal static class ErrorText
{
    public static void Write(TextWriter output, string problem, string? fix, string? code = null)
    {
        output.WriteLine(code is null ? $"error: {problem}" : $"error {code}: {problem}");
        if (!string.IsNullOrEmpty(fix))
        {
            output.WriteLine($"hint: {fix}");
        }
    }

    /// <summary>The store's messages hold cause, outcome and fix already.</summary>
    public static void Write(TextWriter output, LoomException exception) =>
        Write(output, exception.Text, null, LoomError.NameOf(exception.Code));

    /// <summary>The explanation of LOOM1007, or of 1007.</summary>
    public static LoomError? Find(string code) =>
        LoomError.All.FirstOrDefault(error =>
            string.Equals(error.Name, code, StringComparison.OrdinalIgnoreCase)
            || error.Name.AsSpan("LOOM".Length).SequenceEqual(code)
        );

    /// <summary>What to do, as a hint line has it: in lower case and without the last point.</summary>
    public static string? Hint(string code) =>
        Find(code)?.Fix is { } fix ? char.ToLowerInvariant(fix[0]) + fix[1..^1] : null;
}
