namespace Loom.Bench.Wide;

/// <summary>One call of a case. All its arguments must follow from this, so that each side makes the same call.</summary>
/// <param name="Side">Who makes the call.</param>
/// <param name="Round">The number of the round. No two rounds of a suite have the same.</param>
/// <param name="Number">The number of the call. No two calls that one side makes in a suite have the same.</param>
/// <param name="Caller">Which of the concurrent callers makes it. The answer must not depend on that.</param>
/// <param name="IsCheck">True if the call is not timed, so that it may read back what it has written.</param>
internal readonly record struct Call(Side Side, int Round, int Number, int Caller, bool IsCheck)
{
    /// <summary>The most callers that a case may have.</summary>
    public const int MaxCallers = 64;

    /// <summary>Returns the call's random number below a limit.</summary>
    public int Below(int limit) => (int)(Scatter.Of(Number) % (ulong)limit);
}

/// <summary>Makes a call, and returns its answer: one row, or a sequence of rows, which may be asynchronous.</summary>
internal delegate Task<object?> CallAsync(Call call);
