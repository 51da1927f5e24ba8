using Loom.Store.Subscriptions;

namespace Loom.Store.Replica;

internal sealed partial class StoreReplica
{
    /// <summary>The subscriptions that this replica has. It needs no quorum, and is empty while the replica cannot be read.</summary>
    public IReadOnlyList<SubscriptionReport> Subscriptions()
    {
        try
        {
            return isClosed ? [] : SubscriptionSurvey.Of(FirstOf, Time.GetUtcNow());
        }
        catch (LoomException)
        {
            // Other metrics and findings say why, and must still be given.
            return [];
        }

        KeyValue? FirstOf(KeyRange range)
        {
            _ = Reads.Range(new RangeQuery(range) { Limit = 1, SkipsCount = true }, out RangeResult? found);
            return found is { KeyValues: [{ } pair] } ? pair : null;
        }
    }
}
