namespace Loom.Simulation;

/// <summary>
/// Switches deliberate bugs on, one at a time. Each bug, a mutation, breaks one rule of docs/contribute/protocol.md. If
/// the simulator still passes, its checkers cannot see that rule. README.md in this folder says how to add a mutation.
/// </summary>
internal static class Mutations
{
    // A test with real threads needs its mutation in all of them. The script run-unit-tests sets this variable.
    private static readonly string? ActiveInProcess = Environment.GetEnvironmentVariable("LOOM_MUTATION");

    [ThreadStatic]
    private static string? active;

    /// <summary>The name of the mutation that is on in this thread, or null if the thread runs the correct code.</summary>
    public static string? Active
    {
        get => active ?? ActiveInProcess;
        set => active = value;
    }

    /// <summary>
    /// Whether rounds of reads overlap. They do in each run of the correct code. The seed that catches a mutation depends on
    /// the timing of each message, and is searched without them.
    /// </summary>
    public static bool AllowsOverlappingRounds => Active is null;

    public static bool On(string name) => string.Equals(Active, name, StringComparison.Ordinal);
}
