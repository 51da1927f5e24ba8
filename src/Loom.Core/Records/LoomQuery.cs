using System.Numerics;
using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

/// <summary>
/// A range of the records of a map, in the order of its keys or of an index. A query never changes, and is safe from
/// any thread. Each call reads one revision of this replica, and is linearizable unless <see cref="WithConsistency"/>
/// says less.
/// </summary>
/// <remarks>
/// Errors: <see cref="LoomErrorCode.Compacted"/> if the revision is compacted before the call ends:
/// begin again. <see cref="LoomErrorCode.UnreadableRecord"/> names a record of another type, and
/// <see cref="LoomErrorCode.OutdatedMap"/> one of a higher version. <see cref="LoomErrorCode.IndexNotBuilt"/>: the
/// index is new or has changed, and its build has not ended.
/// </remarks>
/// <example>
/// <code>
/// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
/// await foreach (LoomRecord&lt;long, string&gt; record in names.All())
/// {
///     Console.WriteLine($"{record.Key}: {record.Value}");
/// }
///
/// LoomPage&lt;long, string&gt; page = await names.GreaterThan(100).ToPageAsync(limit: 20);
/// </code>
/// </example>
public sealed partial class LoomQuery<TKey, TValue> : IAsyncEnumerable<LoomRecord<TKey, TValue>>
{
    private const int MaxPageRecords = 10_000;
    private const int MaxPageBytes = 32 << 20;
    private const int FirstStep = 256;

    private readonly Selection<TKey, TValue> selection;

    internal LoomQuery(Selection<TKey, TValue> selection) => this.selection = selection;

    /// <summary>Returns the same query in reverse order. That costs as much as the ascending order.</summary>
    public LoomQuery<TKey, TValue> Descending() => new(selection with { IsDescending = true });

    /// <summary>
    /// Keeps only the records whose value passes a test. Pages, counts, sums and deletes all come after it, so a page
    /// is full although records were left out. The test runs in your process on each record of the range, so narrow
    /// that first.
    /// </summary>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// LoomPage&lt;long, string&gt; page = await names.All().Where(name => name.Length > 3).ToPageAsync(limit: 20);
    /// </code>
    /// </example>
    public LoomQuery<TKey, TValue> Where(Func<TValue, bool> predicate)
    {
        ArgumentNullException.ThrowIfNull(predicate);
        Func<TValue, bool>? earlier = selection.Filter;
        return new(
            selection with
            {
                Filter = earlier is null ? predicate : value => earlier(value) && predicate(value),
            }
        );
    }

    /// <summary>Returns the same query with another consistency, such as <see cref="ReadConsistency.Local"/>.</summary>
    public LoomQuery<TKey, TValue> WithConsistency(ReadConsistency consistency) =>
        new(selection with { Consistency = consistency });

    /// <summary>
    /// Returns the same query at a fixed revision, so that several calls see the same state. A call waits until this
    /// replica has the revision. <see cref="ILoomStore.ReadBarrierAsync"/> returns the newest one.
    /// Never take the revision from a visitor, who could then read records that were deleted or made private.
    /// </summary>
    public LoomQuery<TKey, TValue> AtRevision(Revision revision)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(revision.Number, 1, nameof(revision));
        return new(selection with { At = revision });
    }

    /// <summary>
    /// Reads all records for <c>await foreach</c> or LINQ, at one revision. It holds about 8 MiB of them at a time.
    /// In a transaction, it sees the writes that were made before it began.
    /// </summary>
    public IAsyncEnumerator<LoomRecord<TKey, TValue>> GetAsyncEnumerator(
        CancellationToken cancellationToken = default
    ) => ReadAsync(FirstStep, cancellationToken).GetAsyncEnumerator(cancellationToken);

    /// <summary>Reads the first record of the query.</summary>
    /// <returns>The record, or null if the query has none.</returns>
    public async ValueTask<LoomRecord<TKey, TValue>?> FirstOrDefaultAsync(CancellationToken cancellationToken = default)
    {
        await foreach (LoomRecord<TKey, TValue> record in ReadAsync(1, cancellationToken).ConfigureAwait(false))
        {
            return record;
        }

        return null;
    }

    /// <summary>Reads one page of records. A cursor is only a place, so each page has the present records.</summary>
    /// <remarks>
    /// To read all pages from one state, pass the first page's revision to <see cref="AtRevision"/>.
    /// In a transaction, all pages see the writes that were made before the first page, and no later ones. A cursor from
    /// outside of that transaction gives only the place: the page then has the present records, which the commit
    /// protects.
    /// </remarks>
    /// <param name="limit">The maximum number of records, from 1 to 10,000. A page also ends when its values have
    /// reached 32 MiB.</param>
    /// <param name="cursor"><see cref="LoomPage{TKey, TValue}.NextCursor"/> of the page before. For the first page
    /// it is null, or empty as an unset parameter of a URL is.</param>
    /// <param name="cancellationToken">Stops the call.</param>
    /// <exception cref="ArgumentException">The cursor is damaged, or lies outside this query.</exception>
    public async ValueTask<LoomPage<TKey, TValue>> ToPageAsync(
        int limit,
        string? cursor = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, MaxPageRecords);
        Selection<TKey, TValue> rest = selection with { Reader = selection.Reader.Pinned().AsAt(cursor) };
        PageCursor cursors = new(rest.Prefix, rest.IsDescending);
        if (!string.IsNullOrEmpty(cursor))
        {
            byte[] before = cursors.Parse(cursor, rest.Range);
            rest = rest with { Range = Scan.Behind(rest.Range, before, rest.IsDescending) };
        }

        using QueryRun<TKey, TValue> run = await QueryRun<TKey, TValue>
            .BeginAsync(rest, limit, cancellationToken)
            .ConfigureAwait(false);
        List<LoomRecord<TKey, TValue>> records = [];
        while (
            records.Count < limit
            && run.BytesReturned < MaxPageBytes
            && await run.NextAsync(cancellationToken).ConfigureAwait(false) is { } record
        )
        {
            records.Add(run.Track(record));
        }

        // Without a filter, the key behind a full page shows that there is a next one, and its record needs no reading.
        ReadOnlyMemory<byte> last = run.LastKey;
        bool hasMore = rest.Filter is null
            ? await run.HasNextAsync(cancellationToken).ConfigureAwait(false)
            : await run.NextAsync(cancellationToken).ConfigureAwait(false) is not null;
        string? next = hasMore ? rest.Reader.Note(cursors.Write(last.Span)) : null;
        return new(records, run.Revision, next);
    }

    /// <summary>
    /// Counts the records. It reads their values only for <see cref="Where"/>. On an index it counts the entries.
    /// </summary>
    public ValueTask<long> CountAsync(CancellationToken cancellationToken = default) =>
        QueryRun<TKey, TValue>.CountAsync(selection, cancellationToken);

    /// <summary>
    /// Deletes all records of the query with their index entries, in one transaction. Inside a transaction's function,
    /// call it on <c>t.Query(…)</c>.
    /// </summary>
    /// <remarks>
    /// One transaction deletes about 150,000 records of a map without indexes, and 15,000 of a map with two. For more,
    /// use <see cref="DeleteInStepsAsync"/>.
    /// </remarks>
    /// <returns>How many records were deleted.</returns>
    /// <exception cref="LoomException">RequestTooExpensive, RequestTooLarge or TooManyOperations, if the query has too
    /// many records. Nothing was applied.</exception>
    /// <example>
    /// <code>
    /// LoomMap&lt;(long Article, int Number), string&gt; comments = store.Map&lt;(long, int), string&gt;("comments");
    /// long deleted = await comments.WithLeadingParts(7).DeleteAsync();
    /// </code>
    /// </example>
    public Task<long> DeleteAsync(CancellationToken cancellationToken = default) =>
        QueryDelete.RunAsync(selection, cancellationToken);

    /// <summary>
    /// Deletes any number of records with their index entries, in transactions of up to 1,000. It is not atomic, and
    /// works also in a store that is full.
    /// </summary>
    /// <remarks>
    /// Each step is durable, and deletes only records that match the query at that moment. Readers see the records go
    /// step by step, and one that is written meanwhile may stay. It cannot be called inside a transaction.
    /// </remarks>
    /// <param name="progress">Gets the number that is deleted so far, after each step.</param>
    /// <param name="cancellationToken">Stops the delete. What is deleted by then stays deleted.</param>
    /// <exception cref="OutcomeUnknownException">The delete has stopped halfway. Call it again for the rest.</exception>
    /// <returns>How many records were deleted.</returns>
    /// <example>
    /// <code>
    /// LoomMap&lt;long, string&gt; names = store.Map&lt;long, string&gt;("names");
    /// long deleted = await names.All().DeleteInStepsAsync(new Progress&lt;long&gt;(Console.WriteLine));
    /// </code>
    /// </example>
    public Task<long> DeleteInStepsAsync(
        IProgress<long>? progress = null,
        CancellationToken cancellationToken = default
    ) => QueryDelete.RunInStepsAsync(selection, progress, cancellationToken);

    /// <summary>
    /// Returns the sum of what <paramref name="select"/> returns for all records, or zero if there are none. It reads
    /// every value.
    /// </summary>
    /// <exception cref="OverflowException">The sum does not fit into <typeparamref name="TNumber"/>.</exception>
    public ValueTask<TNumber> SumAsync<TNumber>(
        Func<TValue, TNumber> select,
        CancellationToken cancellationToken = default
    )
        where TNumber : INumberBase<TNumber>
    {
        ArgumentNullException.ThrowIfNull(select);
        return FoldAsync(TNumber.Zero, (sum, value) => checked(sum + select(value)), cancellationToken);
    }

    /// <summary>
    /// Returns the largest result of <paramref name="select"/> over all records, or null if there are none. It reads
    /// every value.
    /// </summary>
    public ValueTask<TResult?> MaxAsync<TResult>(
        Func<TValue, TResult> select,
        CancellationToken cancellationToken = default
    )
        where TResult : struct, IComparable<TResult> => BestAsync(select, 1, cancellationToken);

    /// <summary>
    /// Returns the smallest result of <paramref name="select"/> over all records, or null if there are none. It reads
    /// every value.
    /// </summary>
    public ValueTask<TResult?> MinAsync<TResult>(
        Func<TValue, TResult> select,
        CancellationToken cancellationToken = default
    )
        where TResult : struct, IComparable<TResult> => BestAsync(select, -1, cancellationToken);

    /// <summary>Returns the same query with another reader, such as that of a transaction.</summary>
    internal LoomQuery<TKey, TValue> Through(LoomTransaction transaction)
    {
        transaction.RequireStore(selection.Writer.Store, "map", selection.Map.Name);
        return new(selection with { Reader = transaction.Reader });
    }

    private ValueTask<TResult?> BestAsync<TResult>(Func<TValue, TResult> select, int sign, CancellationToken ct)
        where TResult : struct, IComparable<TResult>
    {
        ArgumentNullException.ThrowIfNull(select);
        return FoldAsync<TResult?>(null, (best, value) => Better(best, select(value)), ct);

        TResult Better(TResult? best, TResult next) =>
            best is { } known && Math.Sign(next.CompareTo(known)) != sign ? known : next;
    }

    private async ValueTask<T> FoldAsync<T>(T result, Func<T, TValue, T> add, CancellationToken ct)
    {
        using QueryRun<TKey, TValue> run = await QueryRun<TKey, TValue>
            .BeginAsync(selection, FirstStep, ct)
            .ConfigureAwait(false);
        while (await run.NextAsync(ct).ConfigureAwait(false) is { } record)
        {
            result = add(result, record.Value);
        }

        return result;
    }

    private async IAsyncEnumerable<LoomRecord<TKey, TValue>> ReadAsync(
        int expected,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        using QueryRun<TKey, TValue> run = await QueryRun<TKey, TValue>
            .BeginAsync(selection, expected, ct)
            .ConfigureAwait(false);
        while (await run.NextAsync(ct).ConfigureAwait(false) is { } record)
        {
            yield return run.Track(record);
        }
    }
}
