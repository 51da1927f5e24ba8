using Loom.Core.Subscriptions;

namespace Loom.Store.Replica;

internal sealed partial class StoreReplica
{
    /// <summary>
    /// Returns a report on each subscription in the local state. It needs no quorum, and the list is empty while the
    /// replica cannot be read.
    /// </summary>
    public IReadOnlyList<SubscriptionReport> Subscriptions()
    {
        try
        {
            return isClosed ? [] : SubscriptionSurvey.Of(FirstOf, Time.GetUtcNow());
        }
        catch (LoomException error)
        {
            // The caller's other metrics and findings must still be reported, and they name the cause.
            DroppedErrors.Note(error, "inspect the subscriptions");
            return [];
        }

        KeyValue? FirstOf(KeyRange range)
        {
            _ = Reads.Range(new RangeQuery(range) { Limit = 1, SkipsCount = true }, out RangeResult? found);
            return found is { KeyValues: [{ } pair] } ? pair : null;
        }
    }
}
