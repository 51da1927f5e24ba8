namespace Loom.Bench.Wide;

/// <summary>What one side did in one round.</summary>
/// <param name="Answers">The answer to each call, in the order of the calls' numbers.</param>
/// <param name="Left">What <see cref="Case.After"/> has returned.</param>
/// <param name="CallSeconds">The wall time of all calls, added up.</param>
/// <param name="CpuSeconds">The user and system time of the callers and all servers.</param>
/// <param name="CompilerSeconds">The part of that time in which .NET has optimized code.</param>
internal sealed record Turn(
    Answer[] Answers,
    Answer Left,
    double CallSeconds,
    double CpuSeconds,
    double CompilerSeconds
)
{
    /// <summary>It leaves out the compiler, whose work ends in a process that runs for long.</summary>
    public double CpuPerCall => (CpuSeconds - CompilerSeconds) / Answers.Length;

    public double TimePerCall => CallSeconds / Answers.Length;

    /// <summary>The compiler's share of the CPU time. It falls to 0 when .NET has optimized all code of a case.</summary>
    public double CompilerShare => CompilerSeconds / CpuSeconds;
}
