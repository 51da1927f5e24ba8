namespace Loom.Store.Mvcc;

/// <summary>
/// Recycles the nodes that the writer has replaced by copies. Once no reader can reach such a node, it is used for the
/// next copy. New nodes would live just long enough for the garbage collector to move them. Only the writer uses the
/// pool.
/// </summary>
/// <param name="limit">The max number of nodes in the pool. Further ones are left to the garbage collector.</param>
internal sealed class KeyNodePool<TNode>(int limit)
    where TNode : KeyNode
{
    private readonly Queue<(long Generation, TNode Node)> retired = new();
    private readonly Stack<TNode> free = new();

    public bool HasRetired => retired.Count > 0;

    /// <summary>
    /// Retires a node that the generation <paramref name="building"/> replaces. Returns a free node for its copy, or
    /// null if there is none.
    /// </summary>
    public TNode? Exchange(TNode node, long building)
    {
        _ = free.TryPop(out TNode? spare);
        if (retired.Count + free.Count < limit)
        {
            retired.Enqueue((building, node));
        }

        return spare;
    }

    /// <summary>
    /// Frees the nodes that were retired up to the generation <paramref name="oldest"/>. No reader may be in an older
    /// one.
    /// </summary>
    public void Reclaim(long oldest)
    {
        while (retired.TryPeek(out (long Generation, TNode Node) first) && first.Generation <= oldest)
        {
            free.Push(retired.Dequeue().Node);
        }
    }
}
