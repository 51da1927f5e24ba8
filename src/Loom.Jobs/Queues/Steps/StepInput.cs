using System.Text.Json;

namespace Loom.Jobs;

/// <summary>The input that a workflow has given to a step, serialized at the time of the call.</summary>
/// <param name="rewrite">Reads a stored input as the type that this version has for it, and serializes it again.</param>
internal sealed class StepInput(Func<ReadOnlyMemory<byte>, byte[]> rewrite)
{
    /// <summary>What the step and its undo get: the recorded input if there is one, and else that of this run.</summary>
    public ReadOnlyMemory<byte> Bytes { get; set; }

    /// <summary>
    /// Returns whether a recorded input is the same value as this one. Its bytes may differ if the type has gained a
    /// member, or if a dictionary lists its keys in another order.
    /// </summary>
    public bool Matches(ReadOnlyMemory<byte> recorded)
    {
        if (recorded.Span.SequenceEqual(Bytes.Span))
        {
            return true;
        }

        try
        {
            using JsonDocument then = JsonDocument.Parse(rewrite(recorded));
            using JsonDocument now = JsonDocument.Parse(Bytes);
            return JsonElement.DeepEquals(then.RootElement, now.RootElement);
        }
        catch (Exception unreadable) when (unreadable is JsonException or UnreadableJobException)
        {
            return false;
        }
    }
}
