using Microsoft.Extensions.Caching.Hybrid;

namespace Loom.Extensions.Caching;

/// <summary>
/// Removes a key or a tag from the memory of a HybridCache, and not from the store.
/// HybridCache has no call for that: it passes each removal on to its distributed cache. So the removal is announced
/// here, and the cache drops the one write that it causes.
/// </summary>
internal sealed class LocalRemoval
{
    /// <summary>HybridCache stores the time of a tag's removal under this key and the tag.</summary>
    public const string TagPrefix = "__MSFT_HCT__";

    private static readonly AsyncLocal<LocalRemoval?> Current = new();

    private readonly string key;
    private bool taken;

    private LocalRemoval(string key) => this.key = key;

    /// <summary>True: this write is the announced one, and must not reach the store.</summary>
    public static bool Takes(string key) =>
        Current.Value is { } removal && removal.key == key && !Interlocked.Exchange(ref removal.taken, true);

    /// <summary>False: the write did not come here, so this HybridCache runs on another distributed cache.</summary>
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
