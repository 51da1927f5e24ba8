namespace Loom.Core.Subscriptions;

/// <summary>Ends a process's turn at a subscription, with advice that the log and <c>loom doctor</c> show.</summary>
internal sealed class SubscriptionException(string message, Exception? cause = null)
    : InvalidOperationException(message, cause);
