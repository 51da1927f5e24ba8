using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Implements the calls that end a query: each translates it, runs it, and makes objects of what it returns.</summary>
internal static class QueryResults
{
    private const int MaxPageRows = 10_000;
    private const long MaxPageBytes = 32 << 20;

    public static async IAsyncEnumerable<T> StreamAsync<T>(
        QueryModel model,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        QueryTranslation translation = new(model, returnsRows: true);
        using QueryRun run = new(model.Source);
        Func<Row, object?> make = translation.Materializer(TrackerOf(model, run));
        await foreach (Row row in run.RowsAsync(translation.Query, mayStopEarly: true, ct).ConfigureAwait(false))
        {
            yield return (T)make(row)!;
        }
    }

    public static async Task<List<T>> ListAsync<T>(QueryModel model, CancellationToken ct)
    {
        QueryTranslation translation = new(model, returnsRows: true);
        using QueryRun run = new(model.Source);
        Func<Row, object?> make = translation.Materializer(TrackerOf(model, run));
        List<T> results = [];
        await foreach (Row row in run.RowsAsync(translation.Query, mayStopEarly: false, ct).ConfigureAwait(false))
        {
            results.Add((T)make(row)!);
        }

        return results;
    }

    public static async Task<bool> AnyAsync(QueryModel model, CancellationToken ct)
    {
        StoreQuery query = new QueryTranslation(model, returnsRows: false).Query.Limited(1) with { Columns = [] };
        using QueryRun run = new(model.Source);

        // If the filter can fail, it matters which row comes first.
        bool takesAnyRow = !FailingTerms.MayFail(query.Filter);
        query = query.Skip == 0 ? query with { Order = RowOrder.OfKeys, IsUnordered = takesAnyRow } : query;
        return await run.RowsAsync(query, mayStopEarly: false, ct).AnyAsync(ct).ConfigureAwait(false);
    }

    public static async Task<long> CountAsync(QueryModel model, CancellationToken ct)
    {
        StoreQuery query = new QueryTranslation(model, returnsRows: false).Query;
        using QueryRun run = new(model.Source);
        return await run.CountAsync(query, ct).ConfigureAwait(false);
    }

    /// <summary>Computes a sum, an average, a minimum or a maximum of an expression over the results.</summary>
    public static async Task<TResult> TotalAsync<TResult>(
        QueryModel model,
        TermKind kind,
        Expression value,
        CancellationToken ct
    )
    {
        QueryTranslation translation = new(model, returnsRows: false, value);
        Term term = translation.Value!;
        StoreQuery query = translation.Query;
        if (
            kind is TermKind.Min or TermKind.Max
            && query is { IsSliced: false, Groups: null }
            && !FailingTerms.MayFail(query.Filter)
        )
        {
            // As the first row of a sort, the value can come from an index.
            Term filter = Logic.And(query.Filter ?? Term.True, Logic.Not(Logic.IsNull(term)));
            query = query with
            {
                Filter = filter,
                Order = new([new(term, kind == TermKind.Max)], IsIdDescending: kind == TermKind.Max),
                Take = 1,
            };
        }

        using QueryRun run = new(model.Source);
        Term aggregate = new(kind, Term.True, Term.True, term) { Form = ClrValues.FormOf(typeof(TResult)) };
        return (TResult)
            ClrValues.ToObject(await run.TotalAsync(query, aggregate, ct).ConfigureAwait(false), typeof(TResult))!;
    }

    public static async Task<QueryExplanation> ExplainAsync(QueryModel model, CancellationToken ct)
    {
        // A GroupBy can be explained before it has its Select.
        StoreQuery query = new QueryTranslation(model, returnsRows: model.Groups is null).Query;
        using QueryRun run = new(model.Source) { IsTrial = true };
        await run.RowsAsync(query, mayStopEarly: false, ct).LongCountAsync(ct).ConfigureAwait(false);
        return run.Explain();
    }

    public static async Task<Page<T>> PageAsync<T>(
        QueryModel model,
        int size,
        string? cursor,
        bool withTotal,
        CancellationToken ct
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(size, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(size, MaxPageRows);
        QueryTranslation translation = new(model.IsSliced ? throw QueryErrors.SlicedPage() : model, returnsRows: true);
        StoreQuery all = translation.Query;
        CursorCipher cipher = new(model.Source.Writer.Store, model.Map.Indexes.Name, all);
        using QueryRun run = new(model.Source with { Reader = model.Source.Reader.Pinned().AsAt(cursor) });
        PageCursor start = string.IsNullOrEmpty(cursor)
            ? new(IsBackward: false, null)
            : await cipher.DecryptAsync(cursor, ct).ConfigureAwait(false);

        // One more row tells whether there is a further page.
        StoreQuery query = all with
        {
            Order = start.IsBackward ? all.Order.Reversed() : all.Order,
            After = start.Place,
            Take = size + 1,
        };
        Func<Row, object?> make = translation.Materializer(TrackerOf(model, run));
        (List<T> items, RowPlace? first, RowPlace? beforeMore) = await TakeAsync<T>(
                run.RowsAsync(query, mayStopEarly: false, ct),
                size,
                make
            )
            .ConfigureAwait(false);
        string? onward = beforeMore is null
            ? null
            : await WriteAsync(new(start.IsBackward, beforeMore)).ConfigureAwait(false);
        string? back = start.Place is null
            ? null
            : await WriteAsync(new(!start.IsBackward, first)).ConfigureAwait(false);
        if (start.IsBackward)
        {
            items.Reverse();
        }

        return new()
        {
            Items = items,
            NextCursor = start.IsBackward ? back : onward,
            PreviousCursor = start.IsBackward ? onward : back,
            TotalCount =
                !withTotal ? null
                : start.Place is null && beforeMore is null ? items.Count
                : await run.CountAsync(all, ct).ConfigureAwait(false),
            Revision = run.Reads.Revision,
        };

        async ValueTask<string> WriteAsync(PageCursor next) =>
            run.Reads.Reader.Note(await cipher.EncryptAsync(next, ct).ConfigureAwait(false));
    }

    /// <summary>Makes the results of one page, which also ends when they are large.</summary>
    /// <returns>The results, the place of the first, and the place of the last if more follow it.</returns>
    private static async Task<(List<T> Items, RowPlace? First, RowPlace? BeforeMore)> TakeAsync<T>(
        IAsyncEnumerable<Row> rows,
        int size,
        Func<Row, object?> make
    )
    {
        List<T> items = [];
        (RowPlace? first, RowPlace? last, long bytes) = (null, null, 0);
        await foreach (Row row in rows.ConfigureAwait(false))
        {
            if (items.Count == size || bytes >= MaxPageBytes)
            {
                return (items, first, last);
            }

            items.Add((T)make(row)!);
            (first, last, bytes) = (first ?? row.Place, row.Place, bytes + row.Bytes);
        }

        return (items, first, null);
    }

    /// <summary>Returns the reader that keeps track of the objects of a query. Those of an older revision are only copies.</summary>
    private static Reader TrackerOf(QueryModel model, QueryRun run) =>
        model.Source.At.Number > 0 ? new(model.Source.Writer.Store) : run.Reads.Reader;
}
