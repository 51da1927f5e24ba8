using System.Linq.Expressions;
using System.Text.Json.Serialization;
using Loom.Core.Records;

namespace Loom;

// The calls that run a query for its results.
public partial class LoomQuery<T> : IJsonOnSerializing
{
    /// <summary>Reads all results into a list.</summary>
    public Task<List<T>> ToListAsync(CancellationToken cancellationToken = default) =>
        QueryResults.ListAsync<T>(Model, cancellationToken);

    /// <summary>Reads all results into an array.</summary>
    public async Task<T[]> ToArrayAsync(CancellationToken cancellationToken = default) =>
        [.. await ToListAsync(cancellationToken).ConfigureAwait(false)];

    /// <summary>Reads all results into a dictionary, under keys that a function gives them in C#.</summary>
    public Task<Dictionary<TBy, T>> ToDictionaryAsync<TBy>(
        Func<T, TBy> key,
        CancellationToken cancellationToken = default
    )
        where TBy : notnull => ToDictionaryAsync(key, static one => one, cancellationToken);

    /// <summary>Reads all results, and makes a dictionary of them with two functions that run in C#.</summary>
    public async Task<Dictionary<TBy, TElement>> ToDictionaryAsync<TBy, TElement>(
        Func<T, TBy> key,
        Func<T, TElement> element,
        CancellationToken cancellationToken = default
    )
        where TBy : notnull => (await ToListAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(key, element);

    /// <summary>
    /// Streams the results from one revision, and reads a few hundred records at a time. Each LINQ call on the stream
    /// runs in C#, so this is also the way to go on where the store cannot.
    /// </summary>
    /// <remarks>In a transaction, it sees the writes that were made before it began. So a loop never meets its own results.</remarks>
    public IAsyncEnumerable<T> AsAsyncEnumerable() => QueryResults.StreamAsync<T>(Model, default);

    /// <summary>Lets <c>await foreach</c> stream the results, as <see cref="AsAsyncEnumerable"/> does.</summary>
    /// <remarks>A query is no <see cref="IAsyncEnumerable{T}"/>, because that would let a LINQ call run in C# by accident.</remarks>
    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        AsAsyncEnumerable().GetAsyncEnumerator(cancellationToken);

    /// <summary>
    /// Refuses to be written as JSON. An endpoint may return a query of EF Core as it is, but for this one it would respond with
    /// an empty object and no error.
    /// </summary>
    void IJsonOnSerializing.OnSerializing() =>
        throw new NotSupportedException(
            "A query or a map of Loom is not its results, so it cannot be written as JSON. End it with await ToListAsync(), or with AsAsyncEnumerable() to stream the results."
        );

    /// <summary>Reads one page of results. A cursor is only a place in the order, so each page has the present records.</summary>
    /// <remarks>
    /// To read all pages from one state, pass the first page's revision to <see cref="AtRevision"/>.
    /// In a transaction, all pages see the writes that were made before the first page, and no later ones.
    /// </remarks>
    /// <param name="size">The max number of results, from 1 to 10,000. A page also ends when its records have reached 32 MiB.</param>
    /// <param name="cursor"><see cref="Page{T}.NextCursor"/> or <see cref="Page{T}.PreviousCursor"/> of another page. For the
    /// first page it is null, or empty as an unset parameter of a URL is.</param>
    /// <param name="withTotal">Whether to count the results of all pages too, at the same revision.</param>
    /// <param name="cancellationToken">Stops the call.</param>
    /// <exception cref="ArgumentException">The cursor is damaged, or belongs to another query.</exception>
    public Task<Page<T>> ToPageAsync(
        int size,
        string? cursor = null,
        bool withTotal = false,
        CancellationToken cancellationToken = default
    ) => QueryResults.PageAsync<T>(Model, size, cursor, withTotal, cancellationToken);

    /// <summary>Runs the query without making its results, and tells which index it has used and how much it has read.</summary>
    public Task<QueryExplanation> ExplainAsync(CancellationToken cancellationToken = default) =>
        QueryResults.ExplainAsync(Model, cancellationToken);

    /// <summary>Reads the first result.</summary>
    /// <exception cref="InvalidOperationException">There is none.</exception>
    public async Task<T> FirstAsync(CancellationToken cancellationToken = default) =>
        await Take(1).ToListAsync(cancellationToken).ConfigureAwait(false) is [var first]
            ? first
            : throw QueryErrors.NoRow("FirstAsync", "call FirstOrDefaultAsync");

    /// <summary>Reads the first result that meets a condition.</summary>
    /// <exception cref="InvalidOperationException">There is none.</exception>
    public Task<T> FirstAsync(Expression<Func<T, bool>> predicate, CancellationToken cancellationToken = default) =>
        Where(predicate).FirstAsync(cancellationToken);

    /// <summary>Reads the first result, or the default of its type if there is none.</summary>
    public async Task<T?> FirstOrDefaultAsync(CancellationToken cancellationToken = default) =>
        (await Take(1).ToListAsync(cancellationToken).ConfigureAwait(false)).FirstOrDefault();

    /// <summary>Reads the first result that meets a condition, or the default of its type if there is none.</summary>
    public Task<T?> FirstOrDefaultAsync(
        Expression<Func<T, bool>> predicate,
        CancellationToken cancellationToken = default
    ) => Where(predicate).FirstOrDefaultAsync(cancellationToken);

    /// <summary>Reads the last result.</summary>
    /// <exception cref="InvalidOperationException">There is none.</exception>
    public async Task<T> LastAsync(CancellationToken cancellationToken = default) =>
        await Reverse().Take(1).ToListAsync(cancellationToken).ConfigureAwait(false) is [var last]
            ? last
            : throw QueryErrors.NoRow("LastAsync", "call LastOrDefaultAsync");

    /// <summary>Reads the last result that meets a condition.</summary>
    /// <exception cref="InvalidOperationException">There is none.</exception>
    public Task<T> LastAsync(Expression<Func<T, bool>> predicate, CancellationToken cancellationToken = default) =>
        Where(predicate).LastAsync(cancellationToken);

    /// <summary>Reads the last result, or the default of its type if there is none.</summary>
    public Task<T?> LastOrDefaultAsync(CancellationToken cancellationToken = default) =>
        Reverse().FirstOrDefaultAsync(cancellationToken);

    /// <summary>Reads the last result that meets a condition, or the default of its type if there is none.</summary>
    public Task<T?> LastOrDefaultAsync(
        Expression<Func<T, bool>> predicate,
        CancellationToken cancellationToken = default
    ) => Where(predicate).LastOrDefaultAsync(cancellationToken);

    /// <summary>Reads the only result.</summary>
    /// <exception cref="InvalidOperationException">There is none, or more than one.</exception>
    public async Task<T> SingleAsync(CancellationToken cancellationToken = default) =>
        await Take(2).ToListAsync(cancellationToken).ConfigureAwait(false) switch
        {
            [var only] => only,
            [] => throw QueryErrors.NoRow("SingleAsync", "call SingleOrDefaultAsync"),
            _ => throw QueryErrors.SeveralRows("SingleAsync"),
        };

    /// <summary>Reads the only result that meets a condition.</summary>
    /// <exception cref="InvalidOperationException">There is none, or more than one.</exception>
    public Task<T> SingleAsync(Expression<Func<T, bool>> predicate, CancellationToken cancellationToken = default) =>
        Where(predicate).SingleAsync(cancellationToken);

    /// <summary>Reads the only result, or the default of its type if there is none.</summary>
    /// <exception cref="InvalidOperationException">There is more than one.</exception>
    public async Task<T?> SingleOrDefaultAsync(CancellationToken cancellationToken = default) =>
        await Take(2).ToListAsync(cancellationToken).ConfigureAwait(false) is { Count: < 2 } found
            ? found.FirstOrDefault()
            : throw QueryErrors.SeveralRows("SingleOrDefaultAsync");

    /// <summary>Reads the only result that meets a condition, or the default of its type if there is none.</summary>
    /// <exception cref="InvalidOperationException">There is more than one.</exception>
    public Task<T?> SingleOrDefaultAsync(
        Expression<Func<T, bool>> predicate,
        CancellationToken cancellationToken = default
    ) => Where(predicate).SingleOrDefaultAsync(cancellationToken);
}
