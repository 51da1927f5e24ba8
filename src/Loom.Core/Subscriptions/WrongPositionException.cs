namespace Loom.Store.Subscriptions;

/// <summary>The target of a subscription does not have the position of the batch that it has confirmed last.</summary>
internal sealed class WrongPositionException(string message) : InvalidOperationException(message);
