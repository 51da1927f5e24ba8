namespace Loom.Bench.Bank;

/// <summary>What the callers of one process did in one turn.</summary>
/// <param name="PerSecond">The rate of operations that succeeded.</param>
/// <param name="Operations">All that succeeded, also after the time was up. Costs are divided by this number.</param>
/// <param name="Failed">The calls that threw a <see cref="LoomException"/>.</param>
/// <param name="SlowestMilliseconds">The longest call, whether it succeeded or failed.</param>
/// <param name="FirstError">The message of the first call that failed, or null if none did.</param>
/// <param name="AllocatedBytes">What the whole process allocated, with its embedded member if it has one.</param>
internal sealed record CallerResult(
    double PerSecond,
    long Operations,
    long Failed,
    double SlowestMilliseconds,
    string? FirstError,
    long AllocatedBytes = 0
);
