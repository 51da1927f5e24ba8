using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// Holds messages that promise something, such as a vote, until the log has flushed what they promise (rule L8).
/// </summary>
/// <remarks>
/// <para>Each message waits for the log write that was the newest when the message was made. If the term has changed by
/// then, the message is dropped. No member waits for it any more, and it could acknowledge an entry that has been
/// overwritten since.</para>
/// <para>The queue is bounded by what the peers may have in flight (rule P5), and by one further message for each peer
/// and term.</para>
/// </remarks>
internal sealed class HeldMessages
{
    private readonly Queue<(long Sequence, Message Message)> held = new();

    public void Hold(long sequence, Message message) => held.Enqueue((sequence, message));

    /// <summary>
    /// Moves the held messages whose log write is now flushed to <paramref name="into"/>, but drops those of them that
    /// are of a term before <paramref name="term"/>.
    /// </summary>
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
