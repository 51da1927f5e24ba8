namespace Loom.Store.Mvcc;

/// <summary>
/// Recycles the nodes that the writer has replaced by copies. Once no reader can reach such a node, it is used for the
/// next copy. New nodes would live just long enough for the garbage collector to move them. Only the writer uses the
/// pool.
/// </summary>
/// <param name="limit">The max number of nodes in the pool. Further ones are left to the garbage collector.</param>
internal sealed class KeyNodePool<TNode>(int limit)
    where TNode : class
{
    private readonly Queue<(long Generation, TNode Node)> retired = new();
    private readonly Stack<TNode> free = new();

    public bool HasRetired => retired.Count > 0;

    /// <summary>
    /// Takes a tree node that a copy will replace in the tree's version <paramref name="building"/>, to reuse it once
    /// no reader sees it. Returns a free node for that copy, or null if there is none.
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
    /// Makes the tree nodes reusable that were replaced up to the tree's version <paramref name="oldest"/>. No reader
    /// may still use an older version.
    /// </summary>
    public void Reclaim(long oldest)
    {
        while (retired.TryPeek(out (long Generation, TNode Node) first) && first.Generation <= oldest)
        {
            free.Push(retired.Dequeue().Node);
        }
    }
}
