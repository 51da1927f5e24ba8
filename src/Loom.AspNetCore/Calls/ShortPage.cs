using Loom.Store.Mvcc;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Reads a range with a lower limit than its caller's, if the whole page is larger than any response that this server
/// can hold. The result is that of the lower limit: it says that there is more, and still counts the whole range.
/// </summary>
/// <remarks>Kubernetes asks for thousands of values at a time, whatever their size, and continues behind the last key
/// that it got. A page that the server can hold is never shortened, because etcd shortens none, and a careless client
/// may take a short page for the last one.</remarks>
internal sealed class ShortPage
{
    // A short page gets this part of the largest response, so that several callers can page at a time.
    private const int PartOfLargest = 8;

    private readonly long largestBytes;
    private RangeQuery query;
    private bool isShort;

    /// <param name="query">What the caller has asked for.</param>
    /// <param name="largestBytes">The size of the largest response that the server can hold.</param>
    /// <param name="estimatedBytes">The estimated size of the whole page.</param>
    public ShortPage(RangeQuery query, long largestBytes, long estimatedBytes)
    {
        this.query = query;
        this.largestBytes = largestBytes;
        NeededBytes = estimatedBytes;
        if (estimatedBytes > largestBytes && CanShorten)
        {
            NeededBytes = largestBytes / PartOfLargest;
            Shorten(estimatedBytes, NeededBytes);
        }
    }

    /// <summary>The memory to wait for before the first read.</summary>
    public long NeededBytes { get; }

    private bool CanShorten => query is { IsPage: true, Limit: > 1 };

    /// <summary>Reads the page within the granted memory.</summary>
    /// <exception cref="ResponseTooLargeException">The page needs more memory, and not a lower limit.</exception>
    public async ValueTask<RangeResult> ReadAsync(
        long grantedBytes,
        Func<RangeQuery, long, ValueTask<RangeResult>> read
    )
    {
        while (true)
        {
            try
            {
                return await read(query, grantedBytes);
            }
            catch (ResponseTooLargeException large) when (CanShorten && (isShort || grantedBytes >= largestBytes))
            {
                Shorten(large.Bytes, grantedBytes);
            }
        }
    }

    /// <summary>Lowers the limit at least by half, because the sizes of old versions are only guessed.</summary>
    private void Shorten(long pageBytes, long roomBytes)
    {
        // The limit may be far above the number of keys in the range.
        long pairs = Math.Clamp(pageBytes / ResponseBound.PairBytes, 2, query.Limit);
        double share = Math.Min(0.5, (double)roomBytes / Math.Max(1, pageBytes));
        query = query with { Limit = Math.Max(1, (long)(share * pairs)) };
        isShort = true;
    }
}
