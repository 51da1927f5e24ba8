using Microsoft.Extensions.Caching.Distributed;

namespace Loom.Extensions.Caching;

/// <summary>
/// The absolute and sliding expiration of a cache entry. All numbers are ticks, and moments are in UTC.
/// </summary>
/// <param name="End">The moment at which the entry expires, unless a read extends it before.</param>
/// <param name="Limit">The absolute expiration, beyond which no read extends the entry.</param>
/// <param name="Sliding">How long the entry lives after a read, or 0 if reads do not extend it.</param>
internal readonly record struct EntryLifetime(long End, long Limit, long Sliding)
{
    public const long Never = long.MaxValue;

    /// <summary>
    /// The divisor for the extra time that an entry gets when a read extends its sliding expiration: 1/20 of the
    /// sliding time. Each extension is a write, and the extra time spares the next reads from making one.
    /// </summary>
    private const int SlackShare = 20;

    /// <summary>The most extra time, so that an entry expires on time however long it slides.</summary>
    private const long MaxSlack = 2 * TimeSpan.TicksPerSecond;

    /// <summary>Returns the lifetime of an entry that is set at <paramref name="now"/> with these options.</summary>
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

    /// <summary>
    /// Returns whether a read at this moment must extend the entry, which would otherwise expire before its sliding
    /// time.
    /// </summary>
    public bool NeedsExtensionAt(long now) => Sliding > 0 && End < Math.Min(Limit, Add(now, Sliding));

    public EntryLifetime ExtendedAt(long now) =>
        this with
        {
            End = Math.Min(Limit, Add(Add(now, Sliding), Math.Min(Sliding / SlackShare, MaxSlack))),
        };

    private static long Add(long moment, long span) => span > Never - moment ? Never : moment + span;
}
