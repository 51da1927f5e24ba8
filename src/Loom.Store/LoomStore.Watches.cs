using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.Store.Access;
using Loom.Store.Apply;
using Loom.Store.Replica;
using Loom.Store.Watch;

namespace Loom;

// Watches deliver the changes that this replica applies.
public sealed partial class LoomStore
{
    private static readonly TimeSpan DataPollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Whether a watch must wait until this replica has data. Only the embedding process waits, because a remote caller
    /// can go to another member. A replica that has failed or ended will get none.
    /// </summary>
    private bool WaitsForData =>
        Access.Trusts && Replica.Machine is { IsAwaited: true, History.HasEnded: false } && Status.Raft.Failure is null;

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange range,
        Revision from = default,
        CancellationToken cancellationToken = default
    ) => WatchAsync(new WatchQuery(range) { From = from }, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchAsync(WatchQuery query, CancellationToken cancellationToken = default) =>
        WatchAsync(query, share: null, cancellationToken);

    /// <summary>Opens one watch whose events count towards the limit of a caller, if there is one.</summary>
    internal IAsyncEnumerable<WatchBatch> WatchAsync(
        WatchQuery query,
        WatchShare? share,
        CancellationToken cancellationToken
    )
    {
        bool isOpen = IsOpen;
        Access.Awaited.ThrowIfNotBegun();
        if (isOpen)
        {
            Access.ThrowIfClosed();
        }

        WatchChecks.Check(query);
        if (TransactionReads.Current is not null)
        {
            throw TransactionErrors.Unprotected("a watch");
        }

        if (!isOpen)
        {
            return ReadWhenOpenAsync(query, share, cancellationToken);
        }

        if (WaitsForData)
        {
            return ReadWithDataAsync(query, share, Replica.Machine.Revision, cancellationToken);
        }

        // Fix the start now, so that the watch has every change after this call, however late its reader starts.
        long now = Replica.Machine.ServingKeys.Revision;
        return ReadAsync(
            query.From.Number > 0 ? query : query with { From = new Revision(now + 1) },
            share,
            cancellationToken
        );
    }

    /// <summary>
    /// Opens a stream for many watches with one reader. It is cheaper per watch than
    /// <see cref="WatchAsync(WatchQuery, CancellationToken)"/>, and has the same guarantees.
    /// </summary>
    /// <param name="share">The limit that the stream shares with the other streams of its caller, if any.</param>
    internal LoomWatchStream OpenWatches(WatchShare? share = null)
    {
        CallerAccess caller = Access;
        LoomStateMachine machine = caller.Replica.Machine;
        caller.ThrowIfClosed();
        return new LoomWatchStream(
            machine.Watches,
            () => _ = machine.ServingKeys,
            caller.Trusts ? null : new CallerWatches(caller),
            share
        );
    }

    /// <summary>Reads a watch that was called before the store was open. By default it gets all changes since the opening.</summary>
    private async IAsyncEnumerable<WatchBatch> ReadWhenOpenAsync(
        WatchQuery query,
        WatchShare? share,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await Access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        IAsyncEnumerable<WatchBatch> batches = ReadWithDataAsync(
            query,
            share,
            Access.Awaited.FirstRevision,
            cancellationToken
        );
        await foreach (WatchBatch batch in batches.ConfigureAwait(false))
        {
            yield return batch;
        }
    }

    /// <summary>
    /// Reads a watch that may have been called before the replica had data, as on an observer that has just started. By
    /// default it gets all changes after <paramref name="before"/>, except those that came in the first copy of the data.
    /// </summary>
    private async IAsyncEnumerable<WatchBatch> ReadWithDataAsync(
        WatchQuery query,
        WatchShare? share,
        long before,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        while (WaitsForData)
        {
            Access.ThrowIfClosed();
            await Task.Delay(DataPollInterval, cancellationToken).ConfigureAwait(false);
        }

        Revision first = new(Math.Max(before, Replica.Machine.FirstInstalledRevision) + 1);
        WatchQuery fixedStart = query.From.Number > 0 ? query : query with { From = first };
        await foreach (WatchBatch batch in WatchAsync(fixedStart, share, cancellationToken).ConfigureAwait(false))
        {
            yield return batch;
        }
    }

    private async IAsyncEnumerable<WatchBatch> ReadAsync(
        WatchQuery query,
        WatchShare? share,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await Access.WaitAsync(ReadConsistency.Local, cancellationToken).ConfigureAwait(false);
        await using LoomWatchStream stream = OpenWatches(share);
        stream.Add(0, query);
        StoreReplica replica = Replica;
        WatchBookmarks? bookmarks = query.IncludeBookmarks ? new(stream) : null;
        while (
            bookmarks is null
                ? await stream.WaitToReadAsync(cancellationToken).ConfigureAwait(false)
                : await bookmarks.WaitToReadAsync(cancellationToken).ConfigureAwait(false)
        )
        {
            await replica.WaitWhilePausedAsync(cancellationToken).ConfigureAwait(false);
            if (stream.TryRead(out WatchMessage? message))
            {
                yield return message!.Batch ?? throw message.End!;
            }
        }
    }
}
