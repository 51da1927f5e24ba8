namespace Loom.Store.Subscriptions;

/// <summary>
/// Thrown if the system that a subscription keeps up to date reports another last batch than the one that it has
/// confirmed.
/// </summary>
internal sealed class WrongPositionException(string message) : InvalidOperationException(message);
