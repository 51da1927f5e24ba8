namespace Loom.TestSupport;

/// <summary>Moves only the wall clock of a process, as a wrong time server does.</summary>
internal static class WrongDate
{
    /// <summary>The environment for it.</summary>
    /// <param name="offset">As faketime takes it: +90, or -365d.</param>
    public static Dictionary<string, string> By(string offset) =>
        new()
        {
            ["LD_PRELOAD"] = Library(),
            ["FAKETIME"] = offset,
            ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
            ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
        };

    /// <summary>A killed process leaves a semaphore under its id, and faketime fails when it gets that id. The next has another.</summary>
    private static string Library()
    {
        string program = Interop.Require("faketime", "faketime");
        return Enumerable
            .Range(1, 5)
            .Select(attempt =>
                Interop.Run(program, ["-m", "-f", "+0", "printenv", "LD_PRELOAD"], mayFail: attempt < 5).Trim()
            )
            .First(output => output.EndsWith(".so.1", StringComparison.Ordinal));
    }
}
