using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Loom.Core.Transactions;

namespace Loom.Jobs;

/// <summary>Reads the jobs, journals and schedules of one queue.</summary>
/// <remarks>
/// It uses only transactions, so that a client without a replica can use it too. Long ranges are read in pages, all at
/// one revision, so that a job which moves between folders meanwhile is neither missed nor seen twice.
/// </remarks>
internal sealed class JobReads(TransactionRunner run, JobKeys keys)
{
    private const int PageSize = 500;
    private const int FirstSortedPageSize = 32;
    private const int MaxSortedPageSize = 32_768;
    private const int PageBytes = 16 << 20;

    public static TransactionRunner RunnerOf(ILoomStore store, ReadConsistency? consistency) =>
        (transaction, token) => JobTrees.TransactAsync(store, transaction, consistency, token);

    /// <summary>
    /// Returns the key and value that the read of a single key has found, or null if the key does not exist.
    /// </summary>
    public static KeyValue? PairOf(OperationResult result) =>
        result is RangeResult { KeyValues: [KeyValue pair] } ? pair : null;

    /// <summary>Returns the smallest key that sorts after this one.</summary>
    public static byte[] After(ReadOnlyMemory<byte> key) => [.. key.Span, 0];

    /// <summary>
    /// Returns the names of all queues. It reads one key of each queue, and skips the rest of that queue's keys.
    /// </summary>
    public static async Task<IReadOnlyList<string>> QueuesAsync(TransactionRunner run, CancellationToken token)
    {
        List<string> names = [];
        KeyRange rest = KeyRange.Prefix(JobKeys.Root);
        while (
            (
                await RangeAsync(run, new RangeQuery(rest) { Limit = 1, KeysOnly = true }, token).ConfigureAwait(false)
            ).KeyValues
                is [KeyValue first]
        )
        {
            rest = rest with { Start = PassQueue(first.Key, names) };
        }

        return names;
    }

    /// <summary>
    /// Adds the queue that a key belongs to to <paramref name="names"/>, and returns the key from which to search for
    /// the next queue.
    /// </summary>
    /// <remarks>Any client may have written the key, so it may belong to no queue. Nothing is added then.</remarks>
    public static ReadOnlyMemory<byte> PassQueue(ReadOnlyMemory<byte> key, List<string> names)
    {
        int root = JobKeys.Root.Length;
        int length = key.Span[root..].IndexOf((byte)'/');
        if (length < 0)
        {
            return After(key);
        }

        ReadOnlySpan<byte> name = key.Span.Slice(root, length);
        if (Utf8.IsValid(name) && Encoding.UTF8.GetString(name) is var text && JobKeys.IsName(text))
        {
            names.Add(text);
        }

        return KeyRange.Prefix(key[..(root + length + 1)]).End;
    }

    public static RangeOperation Count(KeyRange range) => new(new RangeQuery(range) { CountOnly = true });

    /// <summary>
    /// Reads a job and runs the reads in <paramref name="more"/>, all at one revision. The job is null if it does not
    /// exist. If its value is lost, the job has an unreadable record.
    /// </summary>
    public async ValueTask<(StoredJob? Job, OperationResult[] More, Revision Revision)> JobAsync(
        string id,
        Operation[] more,
        CancellationToken token
    )
    {
        RangeOperation[] own = Array.ConvertAll(keys.FoldersOf(id), folder => folder.Get(id));
        TransactionResult read;
        try
        {
            read = await run(new([], [.. own, .. more], []), token).ConfigureAwait(false);
        }
        catch (LoomException lost) when (lost.Code == LoomErrorCode.Corruption)
        {
            own = Array.ConvertAll(own, one => new RangeOperation(one.Query with { KeysOnly = true }));
            read = await run(new([], [.. own, .. more], []), token).ConfigureAwait(false);
        }

        return (StoredJob.Of(keys, id, read.Results.Select(PairOf)), [.. read.Results.Skip(own.Length)], read.Revision);
    }

    /// <summary>
    /// Reads the entries of a job's journal that have changed since <paramref name="entries"/> was last read, and adds
    /// them to it.
    /// </summary>
    public async ValueTask StepsAsync(JobRecord job, StepEntries entries, CancellationToken token)
    {
        JobKeys.Folder steps = keys.StepsOf(job);
        (List<KeyValue> pairs, long revision) = await NewerAsync(steps.All, entries.Revision, token)
            .ConfigureAwait(false);
        entries.Add(steps, pairs, revision);
    }

    /// <summary>Returns the keys of a range that were put after a revision, and the revision of this read.</summary>
    public async ValueTask<(List<KeyValue> Pairs, long Revision)> NewerAsync(
        KeyRange range,
        long after,
        CancellationToken token
    )
    {
        RangeQuery newer = new(range) { MinModRevision = new(after == 0 ? 0 : after + 1) };
        List<KeyValue> pairs = [];
        long revision = 0;
        await foreach (RangeResult page in PagesAsync(newer, token).ConfigureAwait(false))
        {
            if (revision == 0)
            {
                revision = page.Revision.Number;
            }

            pairs.AddRange(page.KeyValues);
        }

        return (pairs, revision);
    }

    public ValueTask<List<KeyValue>> AllAsync(KeyRange range, CancellationToken token) =>
        PairsAsync(new RangeQuery(range), token).ToListAsync(token);

    /// <summary>Returns the jobs in some folders that match a filter, all as they are at one revision.</summary>
    /// <param name="folders">The key prefixes to read.</param>
    /// <param name="filter">Chooses the jobs.</param>
    /// <param name="after">
    /// Where a list that is sorted newest first continues, or null if the order does not matter.
    /// </param>
    /// <param name="token">Cancels the enumeration.</param>
    public async IAsyncEnumerable<StoredJob> JobsAsync(
        JobKeys.Folder[] folders,
        JobFilter filter,
        ListPosition? after,
        [EnumeratorCancellation] CancellationToken token
    )
    {
        KeyRange[] ranges = Array.ConvertAll(folders, folder => KeyRange.Prefix(folder[filter.IdPrefix ?? ""]));
        RangeQuery any = new(ranges[0])
        {
            Limit = 1,
            KeysOnly = true,
            SkipsCount = true,
        };
        Revision revision = (await RangeAsync(run, any, token, ranges).ConfigureAwait(false)).Revision;

        // Merges the folders. If the caller stops early, their enumerators are not disposed of, which is harmless
        // because they hold no resource.
        PriorityQueue<(JobKeys.Folder Folder, IAsyncEnumerator<KeyValue> Pairs), ListPosition> heads = new(
            ListPosition.Order
        );
        foreach ((JobKeys.Folder folder, KeyRange range) in folders.Zip(ranges))
        {
            RangeQuery query = new(range) { Revision = revision };

            IAsyncEnumerable<KeyValue> pairs;
            if (after is not { } position)
            {
                pairs = PairsAsync(query, token);
            }
            else if (TransactionReads.Current is null)
            {
                pairs = NewestAsync(query, position, token);
            }
            else
            {
                // Inside a transaction we sort here, because its commit protects only reads in the order of the keys.
                pairs = PairsAsync(query, token).OrderByDescending(pair => pair.ModRevision.Number);
            }

            await AdvanceAsync(folder, pairs.GetAsyncEnumerator(token)).ConfigureAwait(false);
        }

        while (heads.TryDequeue(out (JobKeys.Folder Folder, IAsyncEnumerator<KeyValue> Pairs) head, out _))
        {
            if (
                head.Folder.IdOf(head.Pairs.Current.Key) is { } id
                && StoredJob.Of(keys, head.Folder, id, head.Pairs.Current) is var job
                && filter.Matches(job.Record)
            )
            {
                yield return job;
            }

            await AdvanceAsync(head.Folder, head.Pairs).ConfigureAwait(false);
        }

        async ValueTask AdvanceAsync(JobKeys.Folder folder, IAsyncEnumerator<KeyValue> pairs)
        {
            if (await pairs.MoveNextAsync().ConfigureAwait(false))
            {
                heads.Enqueue((folder, pairs), ListPosition.Of(pairs.Current));
            }
        }
    }

    public IAsyncEnumerable<KeyValue> PairsAsync(RangeQuery query, CancellationToken token) =>
        PagesAsync(query, token).SelectMany(page => page.KeyValues);

    /// <summary>
    /// Reads a range in pages, all at the query's revision or else at that of the first page. It returns at least one
    /// page, which may be empty.
    /// </summary>
    /// <param name="query">The range. It must be sorted by key.</param>
    /// <param name="token">Cancels the enumeration.</param>
    /// <param name="later">
    /// Other ranges that the caller will read at the revision of the first page. That revision must be up to date for
    /// them too.
    /// </param>
    public async IAsyncEnumerable<RangeResult> PagesAsync(
        RangeQuery query,
        [EnumeratorCancellation] CancellationToken token,
        params KeyRange[] later
    )
    {
        while (true)
        {
            RangeResult page = await PageAsync(query with { Limit = PageSize, SkipsCount = true }, later, token)
                .ConfigureAwait(false);
            yield return page;
            if (!page.HasMore || page.KeyValues.Count == 0)
            {
                yield break;
            }

            later = [];
            query = query with
            {
                Range = query.Range with { Start = After(page.KeyValues[^1].Key) },
                Revision = query.Revision.Number == 0 ? page.Revision : query.Revision,
            };
        }
    }

    public static async ValueTask<RangeResult> RangeAsync(
        TransactionRunner run,
        RangeQuery query,
        CancellationToken token,
        params KeyRange[] later
    )
    {
        // The else branch never runs. We name the later ranges in it, because a read under a read lease waits only for
        // the writes to the keys that it names (rule G7).
        Operation[] awaited = [.. later.Select(Count)];
        Transaction whole = new([], [new RangeOperation(query)], awaited)
        {
            MaxBytes = query.Limit > 1 ? PageBytes : 0,
        };
        TransactionResult read = await run(whole, token).ConfigureAwait(false);
        return (RangeResult)read.Results[0] with { Revision = read.Revision };
    }

    /// <summary>
    /// Returns the keys of a range that follow a position, the one that has changed last first. The first page is small,
    /// because most callers want only a few. The pages then grow, because the store passes the newer keys again for each.
    /// </summary>
    private async IAsyncEnumerable<KeyValue> NewestAsync(
        RangeQuery query,
        ListPosition after,
        [EnumeratorCancellation] CancellationToken token
    )
    {
        for (long limit = FirstSortedPageSize; ; limit = Math.Min(limit * 4, MaxSortedPageSize))
        {
            RangeResult? page = null;
            foreach (RangeQuery part in after.QueriesForRest(query with { Limit = limit, SkipsCount = true }))
            {
                page = await PageAsync(part, [], token).ConfigureAwait(false);
                foreach (KeyValue pair in page.KeyValues)
                {
                    yield return pair;
                }

                if (page.HasMore)
                {
                    break;
                }
            }

            if (page is not { HasMore: true, KeyValues: [.., var last] })
            {
                yield break;
            }

            after = ListPosition.Of(last);
        }
    }

    /// <summary>
    /// Reads one page, and halves it while its values are too large for a response. A key whose value is lost (rule S9)
    /// is returned with an empty value, so that one damaged job does not stop the others.
    /// </summary>
    public async ValueTask<RangeResult> PageAsync(RangeQuery query, KeyRange[] later, CancellationToken token)
    {
        while (true)
        {
            try
            {
                return await RangeAsync(run, query, token, later).ConfigureAwait(false);
            }
            catch (LoomException refusal)
                when (!query.KeysOnly
                    && (
                        refusal.Code == LoomErrorCode.Corruption
                        || (query.Limit > 1 && SharedEntries.IsTooLarge(refusal))
                    )
                )
            {
                query = query.Limit > 1 ? query with { Limit = query.Limit / 2 } : query with { KeysOnly = true };
            }
        }
    }
}
