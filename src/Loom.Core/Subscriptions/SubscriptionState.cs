using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Subscriptions;

/// <summary>How far a subscription has brought the system that it keeps up to date, after one batch.</summary>
/// <param name="Revision">All changes through this revision are delivered. During a copy, the revision that is
/// copied.</param>
/// <param name="Position">What the target holds then. Each batch has a random one, so no other history repeats
/// it.</param>
internal sealed record SubscriptionProgress(long Revision, string? Position)
{
    /// <summary>Why the subscription is making a full copy of its map. It is null once that copy has ended.</summary>
    public string? CopyReason { get; init; }

    /// <summary>
    /// The last key that the subscription's full copy of the map has delivered. It is empty before the first key, and
    /// null until the subscriber is told of the copy.
    /// </summary>
    public byte[]? CopiedThrough { get; init; }

    /// <summary>
    /// Whether the copy must show <see cref="Revision"/>, because the target still needs each change after that. Any
    /// other copy takes the newest revision when it begins.
    /// </summary>
    public bool KeepsRevision { get; init; }
}

/// <summary>
/// What the store keeps of a subscription. Only the elected process writes it, under its fence.
/// </summary>
/// <remarks>
/// A batch is written here as <see cref="Offered"/> before the target gets it. So whatever crashes, the target has the
/// position of <see cref="Done"/> or of <see cref="Offered"/>. Any other position shows that one side has lost writes.
/// </remarks>
/// <param name="Epoch">The cluster's epoch when the last copy began.</param>
/// <param name="Done">The progress after the last batch that the target has confirmed.</param>
/// <param name="CopiedAt">When the last copy began.</param>
internal sealed record SubscriptionState(long Epoch, SubscriptionProgress Done, DateTimeOffset CopiedAt)
{
    /// <summary>A running subscription writes its state about this often, even if the whole store is idle.</summary>
    public static readonly TimeSpan Heartbeat = TimeSpan.FromHours(1);

    /// <summary>
    /// The progress that the subscription will have once the subscriber confirms the batch that it is handling, or null
    /// if there is no such batch.
    /// </summary>
    public SubscriptionProgress? Offered { get; init; }

    public DateTimeOffset SavedAt { get; init; }

    /// <summary>
    /// Since when, or since before when, the oldest change has been waiting that the subscription has not delivered. It
    /// is null if no such change was known when this state was saved.
    /// </summary>
    public DateTimeOffset? BehindSince { get; init; }

    /// <summary>The version of the subscription that has offered the last batch, or 0 before the first batch.</summary>
    public int Version { get; init; }

    /// <summary>Since when only processes have led whose version is lower than <see cref="Version"/>.</summary>
    public DateTimeOffset? GivenWaySince { get; init; }

    /// <summary>How long the store keeps history for the subscription, from its options.</summary>
    public TimeSpan MaxLag { get; init; }

    /// <summary>The error that last stopped the subscription, or null if a batch has succeeded since.</summary>
    public string? Error { get; init; }

    /// <summary>
    /// Parses a stored state. It returns null if the bytes are no state, because a caller has overwritten the key.
    /// </summary>
    public static SubscriptionState? Read(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            SubscriptionState? state = JsonSerializer.Deserialize(
                bytes.Span,
                SubscriptionJson.Default.SubscriptionState
            );
            return state is { Done.Revision: > 0 } ? state : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, SubscriptionJson.Default.SubscriptionState);

    /// <summary>
    /// Returns whether automatic compaction still keeps the old revisions that this subscription needs, because it lags
    /// by less than <see cref="MaxLag"/>. An idle subscription may have run for twice <see cref="Heartbeat"/> after its
    /// last save, so that time is added. A new full copy of the map gets the whole time again.
    /// </summary>
    public bool HoldsHistory(DateTimeOffset now)
    {
        DateTimeOffset since = BehindSince ?? SavedAt;
        return now - (since > CopiedAt ? since : CopiedAt) - (2 * Heartbeat) < MaxLag;
    }
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(SubscriptionState))]
internal sealed partial class SubscriptionJson : JsonSerializerContext;
