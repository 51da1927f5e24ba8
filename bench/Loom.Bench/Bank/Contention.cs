namespace Loom.Bench.Bank;

/// <summary>How often transfers meet on an account.</summary>
/// <param name="HotAccounts">How many accounts are hot. They have the lowest ids.</param>
/// <param name="HotPerTransfer">How many of the three accounts of each transfer are hot ones.</param>
internal readonly record struct Contention(int HotAccounts, int HotPerTransfer);
