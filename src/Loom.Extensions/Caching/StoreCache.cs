using System.Buffers;
using System.Text;
using Loom.Core.Transactions;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Logging;
using static Loom.LowLevel.Conditions;

#pragma warning disable RS0030 // IDistributedCache has synchronous members, and only those block.
namespace Loom.Extensions.Caching;

/// <summary>
/// Implements the distributed cache with one key of the store for each entry. A read compares the entry's expiry with
/// the clock, so an expired entry is a miss at once. A lease deletes its key a little later.
/// </summary>
/// <remarks>A cache is no part of its caller's transaction, so each call of the store first leaves that.</remarks>
internal sealed class StoreCache(ILoomStore store, string prefix, ReadConsistency reads, TimeProvider time, ILogger log)
    : IBufferDistributedCache
{
    private const int MaxTries = 3;

    // A key that is not valid text is refused. Replacing its bad characters would give two keys one entry.
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    private readonly SlotLeases leases = new(store, prefix);
    private readonly KeyWrites writes = new();
    private volatile bool wasRead;

    /// <summary>A random id that marks the entries which this instance has set.</summary>
    public long Writer { get; } = Random.Shared.NextInt64();

    /// <summary>True once any caller has started a read, whose result a HybridCache may still hold in memory.</summary>
    public bool WasRead => wasRead;

    public long Now => time.GetUtcNow().UtcTicks;

    /// <inheritdoc cref="ILoomStore.WaitUntilOpenAsync"/>
    public ValueTask WaitUntilOpenAsync(CancellationToken token) => store.WaitUntilOpenAsync(token);

    public byte[]? Get(string key) => GetAsync(key).GetAwaiter().GetResult();

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await ReadAsync(key, token).ConfigureAwait(false))?.Value.ToArray();

    public bool TryGet(string key, IBufferWriter<byte> destination) =>
        TryGetAsync(key, destination).AsTask().GetAwaiter().GetResult();

    public async ValueTask<bool> TryGetAsync(
        string key,
        IBufferWriter<byte> destination,
        CancellationToken token = default
    )
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await ReadAsync(key, token).ConfigureAwait(false) is not { } entry)
        {
            return false;
        }

        destination.Write(entry.Value.FirstSpan);
        return true;
    }

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).GetAwaiter().GetResult();

    public Task SetAsync(
        string key,
        byte[] value,
        DistributedCacheEntryOptions options,
        CancellationToken token = default
    )
    {
        ArgumentNullException.ThrowIfNull(value);
        return SetAsync(key, new ReadOnlySequence<byte>(value), options, token).AsTask();
    }

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).AsTask().GetAwaiter().GetResult();

    public async ValueTask SetAsync(
        string key,
        ReadOnlySequence<byte> value,
        DistributedCacheEntryOptions options,
        CancellationToken token = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        byte[] stored = KeyOf(key);
        token.ThrowIfCancellationRequested();
        if (!LocalRemoval.Takes(key))
        {
            await store.WaitUntilOpenAsync(token).ConfigureAwait(false);
            long now = Now;

            // Encoded now: after a cancellation the caller may reuse its buffer, and the write goes on.
            CacheEntry entry = new(EntryLifetime.Of(options, now), Writer, value);

            // A value that may come from an uncommitted write must not be served. Empty bytes are a miss, and make each
            // HybridCache drop the key, also the one in this process. The removal of a tag is no such value.
            bool isTag = key.StartsWith(LocalRemoval.TagPrefix, StringComparison.Ordinal);
            byte[] bytes = TransactionReads.MayKnowUncommitted && !isTag ? [] : entry.Encode();
            long end = entry.Lifetime.End;
            await writes
                .RunAsync(key, () => WriteAsync(stored, bytes, end, [], now, CancellationToken.None))
                .WaitAsync(token)
                .ConfigureAwait(false);
        }
    }

    public void Refresh(string key) => RefreshAsync(key).GetAwaiter().GetResult();

    public async Task RefreshAsync(string key, CancellationToken token = default)
    {
        if (await FindAsync(key, token).ConfigureAwait(false) is { } found)
        {
            await ExtendAsync(found, token).ConfigureAwait(false);
        }
    }

    public void Remove(string key) => RemoveAsync(key).GetAwaiter().GetResult();

    public async Task RemoveAsync(string key, CancellationToken token = default)
    {
        byte[] stored = KeyOf(key);
        token.ThrowIfCancellationRequested();
        if (LocalRemoval.Takes(key))
        {
            return;
        }

        bool wasSent = false;
        async Task DeleteAsync()
        {
            wasSent = true;
            TransactionReads.Enter(null);
            await store.DeleteAsync(KeyRange.Single(stored), CancellationToken.None).ConfigureAwait(false);
        }

        try
        {
            await writes.RunAsync(key, DeleteAsync).WaitAsync(token).ConfigureAwait(false);
        }
        catch (LoomException) when (!wasSent)
        {
            // A later Set took the place of this removal, and failed. The old value must not stay.
            await DeleteAsync().WaitAsync(token).ConfigureAwait(false);
        }
    }

    /// <summary>Watches all entries of the cache for changes after this call.</summary>
    public IAsyncEnumerable<WatchBatch> WatchAsync(CancellationToken token) =>
        store.WatchAsync(KeyRange.Prefix(prefix), default, token);

    /// <summary>Converts a key of the store back into the caller's cache key, by removing the prefix.</summary>
    public string NameOf(ReadOnlyMemory<byte> stored) => Encoding.UTF8.GetString(stored.Span)[prefix.Length..];

    private byte[] KeyOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Strict.GetBytes(prefix + key);
    }

    private async ValueTask<CacheEntry?> ReadAsync(string key, CancellationToken token)
    {
        wasRead = true;
        if (await FindAsync(key, token).ConfigureAwait(false) is not { } found)
        {
            return null;
        }

        try
        {
            await ExtendAsync(found, token).ConfigureAwait(false);
        }
        catch (LoomException exception)
        {
            // Return the value all the same, which even a full store still has. The key is not logged, because it may
            // be the secret of a session.
            log.LogWarning(
                ExtensionEvents.EntryNotExtended,
                "An entry of the cache was read, and its sliding time was not extended: {Reason}",
                exception.Message
            );
        }

        return found.Entry;
    }

    private async ValueTask<Found?> FindAsync(string key, CancellationToken token)
    {
        byte[] stored = KeyOf(key);
        token.ThrowIfCancellationRequested();
        TransactionReads.Enter(null);
        KeyValue? pair = await store.GetAsync(stored, reads, token).ConfigureAwait(false);
        long now = Now;
        return pair is not null && CacheEntry.Decode(pair.Value) is { } entry && now < entry.Lifetime.End
            ? new Found(pair, entry, now)
            : null;
    }

    /// <summary>
    /// Extends the sliding expiration of an entry if that is due. It writes only over the version that was read,
    /// because a read must not undo another caller's Set or Remove.
    /// </summary>
    private Task ExtendAsync(Found found, CancellationToken token)
    {
        if (!found.Entry.Lifetime.NeedsExtensionAt(found.At))
        {
            return Task.CompletedTask;
        }

        CacheEntry entry = found.Entry with { Lifetime = found.Entry.Lifetime.ExtendedAt(found.At) };
        Compare unchanged = ModRevision(found.Pair.Key) == found.Pair.ModRevision;
        return WriteAsync(found.Pair.Key, entry.Encode(), entry.Lifetime.End, [unchanged], found.At, token);
    }

    private async Task WriteAsync(
        ReadOnlyMemory<byte> key,
        byte[] value,
        long end,
        Compare[] conditions,
        long now,
        CancellationToken token
    )
    {
        TransactionReads.Enter(null);
        for (int tries = 1; ; tries++)
        {
            long lease = await leases.TakeAsync(end, now, token).ConfigureAwait(false);
            try
            {
                Transaction put = new(conditions, [new PutOperation(key, value) { Lease = new LeaseId(lease) }], []);
                await store.TransactAsync(put, null, token).ConfigureAwait(false);
                return;
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseNotFound && tries < MaxTries)
            {
                // Nothing was applied, so retry. The lease was revoked, or has expired by the cluster's clock.
                leases.Forget(lease);
            }
        }
    }

    private readonly record struct Found(KeyValue Pair, CacheEntry Entry, long At);
}
