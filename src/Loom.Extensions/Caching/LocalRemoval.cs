using Microsoft.Extensions.Caching.Hybrid;

namespace Loom.Extensions.Caching;

/// <summary>Removes a key or a tag from the memory of a HybridCache, but not from the store.</summary>
/// <remarks>HybridCache has no call for that, and passes each removal on to its distributed cache. So the removal is
/// first announced in an <see cref="AsyncLocal{T}"/>, and <see cref="StoreCache"/> drops the one write that it
/// causes.</remarks>
internal sealed class LocalRemoval
{
    /// <summary>
    /// The prefix of the keys under which HybridCache stores the time of a tag's removal. The tag follows it.
    /// </summary>
    public const string TagPrefix = "__MSFT_HCT__";

    private static readonly AsyncLocal<LocalRemoval?> Current = new();

    private readonly string key;
    private bool taken;

    private LocalRemoval(string key) => this.key = key;

    /// <summary>
    /// Returns whether a write of this key is only the side effect of <see cref="RunAsync"/>, which removes the key
    /// from a HybridCache's memory, and so must not reach the store. It returns true only once for each removal.
    /// </summary>
    public static bool Takes(string key) =>
        Current.Value is { } removal && removal.key == key && !Interlocked.Exchange(ref removal.taken, true);

    /// <summary>
    /// Removes a key from the memory of a HybridCache, but not from the store. A key that starts with
    /// <see cref="TagPrefix"/> stands for a tag.
    /// </summary>
    /// <returns>False if the write never reached Loom's cache, which means that this HybridCache uses another
    /// distributed cache.</returns>
    public static async ValueTask<bool> RunAsync(HybridCache hybrid, string key)
    {
        LocalRemoval removal = new(key);
        Current.Value = removal;
        if (key.StartsWith(TagPrefix, StringComparison.Ordinal))
        {
            await hybrid.RemoveByTagAsync(key[TagPrefix.Length..]).ConfigureAwait(false);
        }
        else
        {
            await hybrid.RemoveAsync(key).ConfigureAwait(false);
        }

        return Interlocked.Exchange(ref removal.taken, true);
    }
}
