using System.Runtime.CompilerServices;
using System.Text;

namespace Loom.Store.Jobs;

/// <summary>Reads jobs and schedules with transactions alone, so that a client without a replica can do it too.</summary>
internal sealed class JobReads(TransactionRunner run, JobKeys keys)
{
    private const int PageSize = 500;

    public static KeyValue? PairOf(OperationResult result) =>
        result is RangeResult { Pairs: [KeyValue pair] } ? pair : null;

    /// <summary>The least key after this one.</summary>
    public static byte[] After(ReadOnlyMemory<byte> key) => [.. key.Span, 0];

    /// <summary>Reads one key of each queue, and jumps over the others.</summary>
    public static async ValueTask<IReadOnlyList<string>> QueuesAsync(TransactionRunner run, CancellationToken token)
    {
        List<string> names = [];
        KeyRange rest = KeyRange.Prefix(JobKeys.Root);
        while (
            (
                await RangeAsync(run, new RangeQuery(rest) { Limit = 1, KeysOnly = true }, token).ConfigureAwait(false)
            ).Pairs
                is [KeyValue first]
        )
        {
            int length = first.Key.Span[JobKeys.Root.Length..].IndexOf((byte)'/');
            if (length < 0)
            {
                rest = rest with { Start = After(first.Key) };
                continue;
            }

            string name = Encoding.UTF8.GetString(first.Key.Span.Slice(JobKeys.Root.Length, length));
            if (JobKeys.IsName(name))
            {
                names.Add(name);
            }

            rest = rest with { Start = KeyRange.Prefix(first.Key[..(JobKeys.Root.Length + length + 1)]).End };
        }

        return names;
    }

    /// <summary>The job, and after it the results of <paramref name="more"/>, all at one revision.</summary>
    public async ValueTask<(StoredJob? Job, KeyValue?[] More)> JobAsync(
        string id,
        Operation[] more,
        CancellationToken token
    )
    {
        TransactionResult read = await run(
                new Transaction([], [keys.Open.Get(id), keys.Claim.Get(id), keys.Ended.Get(id), .. more], []),
                token
            )
            .ConfigureAwait(false);
        KeyValue?[] pairs = [.. read.Results.Select(PairOf)];
        StoredJob? job =
            pairs[0] is { } open ? StoredJob.Open(open, isClaimed: pairs[1] is not null)
            : pairs[2] is { } ended ? StoredJob.Ended(ended)
            : null;
        return (job, pairs[3..]);
    }

    public async IAsyncEnumerable<JobInfo> JobsAsync(JobState? state, [EnumeratorCancellation] CancellationToken token)
    {
        long revision = 0;
        if (state is null or JobState.Waiting or JobState.Running)
        {
            KeyRange[] later = state is null ? [keys.Claim.All, keys.Ended.All] : [keys.Claim.All];
            await foreach (RangeResult page in PagesAsync(keys.Open.All, revision, token, later).ConfigureAwait(false))
            {
                revision = revision == 0 ? page.Revision.Number : revision;
                HashSet<string?> claimed = await ClaimedAsync(page.Pairs, revision, token).ConfigureAwait(false);
                foreach (KeyValue pair in page.Pairs)
                {
                    string? id = keys.Open.IdOf(pair.Key);
                    if (Shown(id, StoredJob.Open(pair, claimed.Contains(id)), state) is { } info)
                    {
                        yield return info;
                    }
                }
            }
        }

        if (state is not (JobState.Waiting or JobState.Running))
        {
            await foreach (RangeResult page in PagesAsync(keys.Ended.All, revision, token).ConfigureAwait(false))
            {
                foreach (KeyValue pair in page.Pairs)
                {
                    if (Shown(keys.Ended.IdOf(pair.Key), StoredJob.Ended(pair), state) is { } info)
                    {
                        yield return info;
                    }
                }
            }
        }
    }

    /// <summary>A range in pages, all at the given revision or at that of the first page. There is at least one.</summary>
    /// <param name="range">The keys of all pages.</param>
    /// <param name="revision">0: the newest.</param>
    /// <param name="token">Stops the reading.</param>
    /// <param name="later">Other keys that the caller reads at the revision of the first page.</param>
    public async IAsyncEnumerable<RangeResult> PagesAsync(
        KeyRange range,
        long revision,
        [EnumeratorCancellation] CancellationToken token,
        params KeyRange[] later
    )
    {
        while (true)
        {
            RangeResult page = await RangeAsync(
                    run,
                    new RangeQuery(range) { Limit = PageSize, Revision = new Revision(revision) },
                    token,
                    revision == 0 ? later : []
                )
                .ConfigureAwait(false);
            yield return page;
            if (!page.More)
            {
                yield break;
            }

            revision = revision == 0 ? page.Revision.Number : revision;
            range = range with { Start = After(page.Pairs[^1].Key) };
        }
    }

    private static async ValueTask<RangeResult> RangeAsync(
        TransactionRunner run,
        RangeQuery query,
        CancellationToken token,
        params KeyRange[] later
    )
    {
        // The second branch never runs. But a read by a lease also waits for the writes to its keys (G7).
        Operation[] awaited =
        [
            .. later.Select(range => new RangeOperation(new RangeQuery(range) { CountOnly = true })),
        ];
        TransactionResult read = await run(new Transaction([], [new RangeOperation(query)], awaited), token)
            .ConfigureAwait(false);
        return (RangeResult)read.Results[0] with { Revision = read.Revision };
    }

    private JobInfo? Shown(string? id, StoredJob job, JobState? wanted) =>
        id is not null && (wanted is null || wanted == job.State) ? job.Record.ToInfo(keys.Queue, id, job.State) : null;

    private async ValueTask<HashSet<string?>> ClaimedAsync(
        IReadOnlyList<KeyValue> open,
        long revision,
        CancellationToken token
    )
    {
        string[] ids = [.. open.Select(pair => keys.Open.IdOf(pair.Key)).OfType<string>()];
        if (ids.Length == 0)
        {
            return [];
        }

        KeyRange range = new(keys.Claim[ids[0]], After(keys.Claim[ids[^1]]));
        RangeResult claims = await RangeAsync(
                run,
                new RangeQuery(range) { KeysOnly = true, Revision = new Revision(revision) },
                token
            )
            .ConfigureAwait(false);
        return [.. claims.Pairs.Select(pair => keys.Claim.IdOf(pair.Key))];
    }
}
