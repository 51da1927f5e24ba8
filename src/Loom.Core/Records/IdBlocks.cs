using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Ids that this store has reserved and not given out yet. The key holds the largest id that any store has reserved.
/// </summary>
/// <remarks>Each user has its own: a user must not get ids that another user's rights have reserved.</remarks>
internal sealed class IdBlocks
{
    public const int DefaultSize = 100;

    /// <summary>Beyond this all blocks are dropped. That leaves gaps, and never repeats an id.</summary>
    private const int MaxKeys = 10_000;

    private static readonly PerUser<IdBlocks> OfUsers = new(static () => new IdBlocks());

    private readonly Lock gate = new();
    private readonly Dictionary<string, Block> blocks = [];
    private readonly KeyedLock reservations = new();

    public static Task<long> NextAsync(ILoomStore store, string key, int size, CancellationToken ct) =>
        OfUsers.Of(store).GiveAsync(store, key, size, ct);

    private async Task<long> GiveAsync(ILoomStore store, string key, int size, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentOutOfRangeException.ThrowIfLessThan(size, 1);
        if (Take(key) is { } ready)
        {
            return ready;
        }

        await reservations.EnterAsync(key, CommitLoop.DefaultTimeout, ct).ConfigureAwait(false);
        try
        {
            return Take(key) ?? await ReserveAsync(store, key, size, ct).ConfigureAwait(false);
        }
        finally
        {
            reservations.Leave(key);
        }
    }

    private async Task<long> ReserveAsync(ILoomStore store, string key, int size, CancellationToken ct)
    {
        // The function of a transaction may ask for an id. A run that does not count leaves a gap, and no harm.
        TransactionReads.Enter(null);
        StoreHistory history = store.History;
        long last = await PlainRecords.IncrementAsync(Writer.Of(store), key, size, ct).ConfigureAwait(false);
        long first = last - size + 1;
        lock (gate)
        {
            if (blocks.Count == MaxKeys)
            {
                blocks.Clear();
            }

            blocks[key] = new(first, last, history);
        }

        return first;
    }

    private long? Take(string key)
    {
        lock (gate)
        {
            if (!blocks.TryGetValue(key, out Block block) || block.Given == block.Last || block.History.HasEnded)
            {
                return null;
            }

            blocks[key] = block with { Given = block.Given + 1 };
            return block.Given + 1;
        }
    }

    /// <summary>A restore may undo the reservation. Another store then reserves the same ids.</summary>
    private readonly record struct Block(long Given, long Last, StoreHistory History);
}
