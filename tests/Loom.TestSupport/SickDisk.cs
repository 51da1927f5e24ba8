using System.Globalization;

namespace Loom.TestSupport;

/// <summary>Slows or stalls the flushes of a real process while it runs, with the laboratory's program <c>iofault</c>.</summary>
/// <param name="rules">The file from which that program reads its rules.</param>
internal sealed class SickDisk(string rules)
{
    private static readonly Lazy<string> Program = new(Compile);

    /// <summary>The words before the command of the process.</summary>
    public string[] Wrapper => [Program.Value, rules, "--"];

    /// <summary>Each flush that begins from now on takes this much longer.</summary>
    public void Delay(TimeSpan time) =>
        File.WriteAllText(
            rules,
            string.Create(CultureInfo.InvariantCulture, $"sync delay={time.TotalMilliseconds:0}\n")
        );

    public void Mend() => File.Delete(rules);

    private static string Compile()
    {
        string program = Path.Combine(AppContext.BaseDirectory, $"iofault-{Environment.ProcessId}");
        string source = Path.Combine(TestRun.Repository, "tests", "lab", "src", "iofault.c");
        _ = Interop.Run(Interop.Require("gcc", "gcc"), ["-O1", "-o", program, source]);
        AppDomain.CurrentDomain.ProcessExit += (_, _) => File.Delete(program);
        return program;
    }
}
