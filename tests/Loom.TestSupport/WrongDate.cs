namespace Loom.TestSupport;

/// <summary>Moves only the wall clock of a process, as a wrong time server does.</summary>
internal static class WrongDate
{
    /// <summary>The environment for it.</summary>
    /// <param name="offset">As faketime takes it: +90, or -365d.</param>
    public static Dictionary<string, string> By(string offset) =>
        new()
        {
            ["LD_PRELOAD"] = Interop
                .Run(Interop.Require("faketime", "faketime"), ["-m", "-f", offset, "printenv", "LD_PRELOAD"])
                .Trim(),
            ["FAKETIME"] = offset,
            ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
            ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
        };
}
