namespace Loom.Store.Mvcc;

/// <summary>
/// A response would hold more than its bound. Thrown while it is read, before most of it is; the one who set the bound
/// catches it.
/// </summary>
internal sealed class ResponseBoundException : Exception;

/// <summary>What one response may hold in memory: all ranges of a read-only transaction count together.</summary>
/// <param name="bytes">At most so many.</param>
internal sealed class ResponseBound(long bytes)
{
    /// <summary>What a pair takes beside its record: the objects for it here, and those of who sends it on.</summary>
    public const int PairBytes = 400;

    /// <summary>For a record whose size is not known before it is read.</summary>
    public const int GuessedBytes = 4096;

    private long held;

    public void Hold(long more)
    {
        held += more;
        if (held > bytes)
        {
            throw new ResponseBoundException();
        }
    }

    public static int BytesOf(KeyValue pair) => pair.Key.Length + pair.Value.Length;

    /// <summary>What pairs that were read hold, about.</summary>
    public static long BytesOf(IReadOnlyList<KeyValue> pairs)
    {
        long sum = 0;
        for (int i = 0; i < pairs.Count; i++)
        {
            sum += PairBytes + BytesOf(pairs[i]);
        }

        return sum;
    }
}
