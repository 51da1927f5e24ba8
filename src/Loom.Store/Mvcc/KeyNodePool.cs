namespace Loom.Store.Mvcc;

/// <summary>
/// Nodes that the writer has replaced by copies. When no reader can reach one, it takes the next copy.
/// New nodes would live just long enough for the garbage collector to move them. The writer's.
/// </summary>
/// <param name="limit">With this many nodes here, further ones are left to the garbage collector.</param>
internal sealed class KeyNodePool<TNode>(int limit)
    where TNode : KeyNode
{
    private readonly Queue<(long Generation, TNode Node)> retired = new();
    private readonly Stack<TNode> free = new();

    public bool HasRetired => retired.Count > 0;

    /// <summary>Retires a node that <paramref name="building"/> replaces. Returns a node for its copy, or null.</summary>
    public TNode? Exchange(TNode node, long building)
    {
        _ = free.TryPop(out TNode? spare);
        if (retired.Count + free.Count < limit)
        {
            retired.Enqueue((building, node));
        }

        return spare;
    }

    /// <summary>No reader is behind <paramref name="oldest"/>.</summary>
    public void Reclaim(long oldest)
    {
        while (retired.TryPeek(out (long Generation, TNode Node) first) && first.Generation <= oldest)
        {
            free.Push(retired.Dequeue().Node);
        }
    }
}
