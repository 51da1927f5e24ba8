using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// Messages that promise something which must be on disk first (L8). Each is held with the write sequence that was
/// current when it was made. It leaves when that write is flushed.
/// A message that belongs to an older term by then is dropped. No member waits for it, and a match would name an entry
/// that may have been overwritten since.
/// Bounded by what peers may have in flight (P5) and one message per peer and term.
/// </summary>
internal sealed class HeldMessages
{
    private readonly Queue<(long Sequence, Message Message)> held = new();

    public void Hold(long sequence, Message message) => held.Enqueue((sequence, message));

    /// <summary>Moves what is durable to <paramref name="into"/>.</summary>
    public void Release(long durableSequence, long term, List<Message> into)
    {
        while (held.TryPeek(out (long Sequence, Message Message) first) && IsDurable(first.Sequence, durableSequence))
        {
            held.Dequeue();
            if (first.Message.Term >= term)
            {
                into.Add(first.Message);
            }
        }
    }

    public void Clear() => held.Clear();

    private static bool IsDurable(long sequence, long durableSequence)
    {
        return sequence <= durableSequence;
    }
}
