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

    public static RangeOperation Count(KeyRange range) => new(new RangeQuery(range) { CountOnly = true });

    /// <summary>The job, and after it the results of <paramref name="more"/>, all at one revision.</summary>
    public async ValueTask<(StoredJob? Job, OperationResult[] More, Revision Revision)> JobAsync(
        string id,
        Operation[] more,
        CancellationToken token
    )
    {
        Operation[] reads = [keys.Open.Get(id), keys.Claim.Get(id), keys.Parked.Get(id), keys.Ended.Get(id), .. more];
        TransactionResult read = await run(new Transaction([], reads, []), token).ConfigureAwait(false);
        StoredJob? job =
            PairOf(read.Results[0]) is { } open ? StoredJob.Open(id, open, PairOf(read.Results[1]) is not null)
            : PairOf(read.Results[2]) is { } parked ? StoredJob.Parked(id, parked)
            : PairOf(read.Results[3]) is { } ended ? StoredJob.Ended(id, ended)
            : null;
        return (job, [.. read.Results.Skip(4)], read.Revision);
    }

    /// <summary>A job and its steps at one revision.</summary>
    public async ValueTask<(StoredJob? Job, List<StoredJob> Steps)> GraphAsync(string id, CancellationToken token)
    {
        Operation[] counts =
        [
            .. ((JobKeys.Family[])[keys.Open, keys.Parked, keys.Ended, keys.Claim]).Select(one =>
                Count(one.StepsOf(id))
            ),
        ];
        (StoredJob? job, OperationResult[] counted, Revision revision) = await JobAsync(id, counts, token)
            .ConfigureAwait(false);
        List<StoredJob> steps = [];
        if (counted.Any(one => ((RangeResult)one).Count > 0))
        {
            await foreach (
                StoredJob step in JobsAsync(null, one => one.StepsOf(id), revision.Number, token).ConfigureAwait(false)
            )
            {
                steps.Add(step);
            }
        }

        return (job, steps);
    }

    /// <summary>At one revision: the jobs that may run, then the parked ones, then those that have ended.</summary>
    /// <param name="state">Null: all.</param>
    /// <param name="rangeOf">Which keys of a family to read.</param>
    /// <param name="revision">0: the newest.</param>
    /// <param name="token">Stops the reading.</param>
    public async IAsyncEnumerable<StoredJob> JobsAsync(
        JobState? state,
        Func<JobKeys.Family, KeyRange> rangeOf,
        long revision,
        [EnumeratorCancellation] CancellationToken token
    )
    {
        JobKeys.Family[] families = state switch
        {
            null => [keys.Open, keys.Parked, keys.Ended],
            JobState.Waiting or JobState.Running => [keys.Open, keys.Parked],
            _ => [keys.Ended],
        };
        KeyRange[] all = [rangeOf(keys.Claim), .. families.Select(rangeOf)];
        foreach (JobKeys.Family family in families)
        {
            await foreach (RangeResult page in PagesAsync(rangeOf(family), revision, token, all).ConfigureAwait(false))
            {
                revision = revision == 0 ? page.Revision.Number : revision;
                HashSet<string?> claimed = await ClaimedAsync(page.Pairs, revision, token).ConfigureAwait(false);
                foreach (KeyValue pair in page.Pairs)
                {
                    StoredJob? job =
                        family.IdOf(pair.Key) is not { } id ? null
                        : family == keys.Open ? StoredJob.Open(id, pair, claimed.Contains(id))
                        : family == keys.Parked ? StoredJob.Parked(id, pair)
                        : StoredJob.Ended(id, pair);
                    if (job is not null && (state is null || state == job.State))
                    {
                        yield return job;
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

    public static async ValueTask<RangeResult> RangeAsync(
        TransactionRunner run,
        RangeQuery query,
        CancellationToken token,
        params KeyRange[] later
    )
    {
        // The second branch never runs. But a read by a lease also waits for the writes to its keys (G7).
        Operation[] awaited = [.. later.Select(Count)];
        TransactionResult read = await run(new Transaction([], [new RangeOperation(query)], awaited), token)
            .ConfigureAwait(false);
        return (RangeResult)read.Results[0] with { Revision = read.Revision };
    }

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
