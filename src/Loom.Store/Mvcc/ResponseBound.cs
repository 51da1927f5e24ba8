namespace Loom.Store.Mvcc;

/// <summary>
/// Reports that a response would exceed its <see cref="ResponseBound"/>. It is thrown before most of the response is
/// read, and the code that has set the bound catches it.
/// </summary>
internal sealed class ResponseBoundException : Exception;

/// <summary>
/// Limits the memory that one response may hold. All ranges of a read-only transaction count together.
/// </summary>
/// <param name="bytes">The limit in bytes.</param>
internal sealed class ResponseBound(long bytes)
{
    /// <summary>
    /// The bytes that a pair takes besides its record: its objects here, and those of the code that sends it on.
    /// </summary>
    public const int PairBytes = 400;

    /// <summary>The size that is assumed for a record whose size is unknown until it is read.</summary>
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

    /// <summary>Returns roughly the bytes of memory that these pairs hold.</summary>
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
