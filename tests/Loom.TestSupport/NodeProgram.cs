namespace Loom.TestSupport;

/// <summary>
/// What tests start as <c>loom</c>: the ordinary build beside them. With LOOM_APP=DIRECTORY (an absolute
/// path) it is the program in that directory, which <c>dotnet publish</c> has made.
/// </summary>
internal static class NodeProgram
{
    /// <summary>A file of its own, from LOOM_APP; null: none is given.</summary>
    public static string? Published { get; } =
        Environment.GetEnvironmentVariable("LOOM_APP") is { Length: > 0 } directory
            ? Path.Combine(directory, "loom")
            : null;

    public static string Today { get; } = Published ?? Path.Combine(AppContext.BaseDirectory, "loom.dll");

    /// <summary>The words that start it.</summary>
    public static string[] Command(string program, params IEnumerable<string> arguments) =>
        program.EndsWith(".dll", StringComparison.Ordinal)
            ? ["dotnet", program, .. arguments]
            : [program, .. arguments];
}
