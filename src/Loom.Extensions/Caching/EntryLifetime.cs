using Microsoft.Extensions.Caching.Distributed;

namespace Loom.Extensions.Caching;

/// <summary>When an entry ends. All numbers are ticks; moments are UTC.</summary>
/// <param name="End">The entry is gone from this moment on, unless a read extends it before.</param>
/// <param name="Limit">No read extends it beyond this moment.</param>
/// <param name="Sliding">How long it lives after a read; 0: reads do not extend it.</param>
internal readonly record struct EntryLifetime(long End, long Limit, long Sliding)
{
    public const long Never = long.MaxValue;

    /// <summary>
    /// An extension is a write. It adds this share of the sliding time beyond what is due, so the next reads need none.
    /// </summary>
    private const int SlackShare = 20;

    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration has passed.</exception>
    public static EntryLifetime Of(DistributedCacheEntryOptions options, long now)
    {
        long limit = options.AbsoluteExpiration?.UtcTicks ?? Never;
        if (limit <= now)
        {
            throw new ArgumentOutOfRangeException(
                nameof(options),
                options.AbsoluteExpiration,
                "The absolute expiration must be in the future. Nothing was set. To delete an entry, call Remove."
            );
        }

        if (options.AbsoluteExpirationRelativeToNow is { } relative)
        {
            limit = Math.Min(limit, Add(now, relative.Ticks));
        }

        EntryLifetime lifetime = new(limit, limit, options.SlidingExpiration?.Ticks ?? 0);
        return lifetime.Sliding == 0 ? lifetime : lifetime.ExtendedAt(now);
    }

    /// <summary>Whether the entry would end earlier than a read at this moment promises.</summary>
    public bool NeedsExtensionAt(long now) => Sliding > 0 && End < Math.Min(Limit, Add(now, Sliding));

    public EntryLifetime ExtendedAt(long now) =>
        this with
        {
            End = Math.Min(Limit, Add(Add(now, Sliding), Sliding / SlackShare)),
        };

    private static long Add(long moment, long span) => span > Never - moment ? Never : moment + span;
}
