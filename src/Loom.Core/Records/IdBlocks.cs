using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Serves <c>NextIdAsync</c> from memory. One increment of a key reserves a block of ids, which this process then hands
/// out one by one. The key holds the largest id that any process has reserved.
/// </summary>
/// <remarks>
/// Each user has separate blocks, because a user must not get ids that were reserved with another user's rights.
/// </remarks>
internal sealed class IdBlocks
{
    public const int DefaultSize = 100;

    /// <summary>
    /// The prefix of all counters. They lie apart from the application's keys, because a counter that is deleted or
    /// reverted with its records would give the same ids again.
    /// </summary>
    private const string Root = Backlog.Prefix + "ids/";

    /// <summary>
    /// The maximum number of id sequences for which this process keeps a block of reserved ids. Beyond it all blocks
    /// are dropped, which leaves gaps but never repeats an id.
    /// </summary>
    private const int MaxKeys = 10_000;

    private static readonly byte[] RootBytes = KeyText.Bytes(Root);
    private static readonly PerUser<IdBlocks> OfUsers = new(static () => new IdBlocks());

    private readonly Lock gate = new();
    private readonly Dictionary<string, Block> blocks = [];
    private readonly KeyedLock reservations = new(TypedErrors.NoTurn, TypedErrors.QueueFull);

    /// <summary>The keys of all counters.</summary>
    public static KeyRange Counters => KeyRange.Prefix(RootBytes);

    public static bool IsCounter(ReadOnlySpan<byte> key) => key.StartsWith(RootBytes);

    /// <summary>Returns the key of the counter with this name.</summary>
    public static string KeyOf(string name) => Root + name;

    public static Task<long> NextAsync(ILoomStore store, string name, int size, CancellationToken ct)
    {
        Task<long> next = OfUsers.Of(store).TakeOrReserveAsync(store, name, size, ct);
        return TransactionReads.WatchCurrentAsync(new ValueTask<long>(next)).AsTask();
    }

    private async Task<long> TakeOrReserveAsync(ILoomStore store, string name, int size, CancellationToken ct)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(size, 1);

        // A restore may have undone the reservation, and another process may then have reserved the same ids.
        store.History.ThrowIfEnded();
        if (Take(name) is { } ready)
        {
            return ready;
        }

        await store.WaitUntilOpenAsync(ct).ConfigureAwait(false);
        await reservations.EnterAsync(name, CommitLoop.DefaultTimeout, ct).ConfigureAwait(false);
        try
        {
            return Take(name) ?? await ReserveAsync(store, name, size, ct).ConfigureAwait(false);
        }
        finally
        {
            reservations.Leave(name);
        }
    }

    private async Task<long> ReserveAsync(ILoomStore store, string name, int size, CancellationToken ct)
    {
        // A transaction's function may ask for an id, so this write leaves the transaction. A run that is discarded
        // then leaves a gap, which does no harm.
        TransactionReads.Enter(null);
        long last = await PlainRecords.IncrementAsync(Writer.Of(store), KeyOf(name), size, ct).ConfigureAwait(false);
        long first = last - size + 1;
        lock (gate)
        {
            if (blocks.Count == MaxKeys)
            {
                blocks.Clear();
            }

            blocks[name] = new(first, last);
        }

        return first;
    }

    /// <summary>
    /// Returns the next id that this process has reserved for the sequence <paramref name="name"/>, or null if it has
    /// none left.
    /// </summary>
    private long? Take(string name)
    {
        lock (gate)
        {
            if (!blocks.TryGetValue(name, out Block block) || block.Given == block.Last)
            {
                return null;
            }

            blocks[name] = block with { Given = block.Given + 1 };
            return block.Given + 1;
        }
    }

    /// <summary>
    /// A block of reserved ids, with the id that was returned last and the last id of the block.
    /// </summary>
    private readonly record struct Block(long Given, long Last);
}
