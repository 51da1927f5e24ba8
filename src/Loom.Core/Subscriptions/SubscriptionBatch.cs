using Loom.Core.Model;

namespace Loom;

/// <summary>What a subscription delivers at a time: a part of the copy, or the changes of whole transactions.</summary>
public sealed record SubscriptionBatch<TKey, TValue> : ILoomResult
{
    /// <summary>
    /// The changes, in the order in which to apply them. One key may come several times. In a copy, each record is a
    /// put.
    /// </summary>
    public required IReadOnlyList<LoomChange<TKey, TValue>> Changes { get; init; }

    /// <summary>
    /// A text of at most 40 ASCII characters that identifies this batch of a subscription, also across a restore of the
    /// store. Store it in your target system together with the changes, and return it from <c>GetPositionAsync</c>.
    /// Positions can only be compared for equality.
    /// </summary>
    public required string Position { get; init; }

    /// <summary>
    /// The position that the target must have before this batch, or null if it has none. Replace the stored position
    /// only if it still is this one, and throw otherwise. That stops a process which was paused while another one took
    /// over.
    /// </summary>
    public string? PreviousPosition { get; init; }

    /// <summary>
    /// The revision of the store that the target shows after this batch, or after the last batch of this copy.
    /// </summary>
    public required Revision Revision { get; init; }

    /// <summary>
    /// Why the subscription is delivering a full copy of the map, as a sentence for a log: it is new, the cluster was
    /// restored, and so on. It is set in all batches of a copy, and null in those with later changes.
    /// </summary>
    public string? CopyReason { get; init; }

    /// <summary>
    /// Whether this batch completes a full copy of the map. It may have no changes. A row in your target system that
    /// the copy has not put is stale.
    /// </summary>
    public bool EndsCopy { get; init; }
}
