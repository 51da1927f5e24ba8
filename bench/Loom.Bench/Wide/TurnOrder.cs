namespace Loom.Bench.Wide;

/// <summary>What one side must do in one round. It makes at least one call, and stops at the first limit.</summary>
/// <param name="Case">The name of the case.</param>
/// <param name="First">The first call. The others have the following numbers.</param>
/// <param name="Callers">The number of concurrent callers.</param>
/// <param name="MaxCalls">The limit on the number of calls.</param>
/// <param name="MaxSeconds">The time after which no further call begins.</param>
internal sealed record TurnOrder(string Case, Call First, int Callers, int MaxCalls, double MaxSeconds);
