namespace Loom.Core.Model;

/// <summary>Filters, sorts and groups the records that it is given, and tells when a range has nothing more to offer.</summary>
/// <remarks>
/// The store runs one for each step of a query. The caller runs one more over what the steps return, and so merges them. In
/// a transaction the caller's scan gets all records. Because it is the same code everywhere, so is the answer (rule X9).
/// </remarks>
internal sealed class QueryScan
{
    /// <summary>Up to this many ties are read in any case, because turning around costs a request.</summary>
    private const int FewTies = 16;

    private readonly ScanRequest request;
    private readonly RowOrder order;
    private readonly Evaluator evaluator;
    private readonly Scalar[] sortValues;
    private readonly Term[] conditions;

    // These describe the present range.
    private int sortedKeys;
    private Scalar[]? tiedValues;
    private long ties;

    /// <param name="request">The query.</param>
    /// <param name="evaluator">Has the present record.</param>
    /// <param name="maxBytes">The max memory of the rows (<see cref="TopRows"/>).</param>
    public QueryScan(ScanRequest request, Evaluator evaluator, long maxBytes)
    {
        this.request = request;
        this.evaluator = evaluator;
        order = request.Order;
        sortValues = new Scalar[order.Keys.Length];
        conditions = request.Filter switch
        {
            null => [],
            { Kind: TermKind.And } all => all.Operands,
            var only => [only],
        };
        Rows = new(order, request.Limit, maxBytes);
        Groups = request.Grouping is null ? null : new(request.Grouping, order);
        MaySkip = request.Ranges.Length == 1;
        BeginRange(request.SortedKeys, request.EndsInTies);
    }

    public TopRows Rows { get; }

    public GroupTable? Groups { get; }

    /// <summary>How many records were offered.</summary>
    public long Matched { get; private set; }

    /// <summary>How many rows of <see cref="ScanRequest.Skip"/> were dropped.</summary>
    public long Skipped { get; private set; }

    /// <summary>
    /// Whether the scan may drop the rows that the query skips, as soon as they are known to come first. That needs all
    /// matching records to arrive, and in the order of one range.
    /// </summary>
    public bool MaySkip { get; set; }

    /// <summary>Whether no record that follows the last added one in its range can be among the results.</summary>
    public bool IsRangeDone { get; private set; }

    /// <summary>Whether more records have tied than the query wants rows (<see cref="ScanRequest.EndsInTies"/>).</summary>
    public bool IsInTies => ties > request.Limit && ties > (FewTiesInTests.Value ?? FewTies);

    /// <summary>Whether the rows have only their places, because their contents would take too much memory.</summary>
    public bool KeepsOnlyPlaces { get; private set; }

    /// <summary>Why C# would throw for the record that has just passed <see cref="Evaluate"/>.</summary>
    public ArithmeticFailure Failure { get; private set; }

    /// <summary>
    /// Whether the query must throw now. Otherwise a record whose filter fails is a row, which throws only if the query gets
    /// that far. No place is known for a record whose sort key may fail.
    /// </summary>
    public bool HasFailed => Failure != ArithmeticFailure.None && (Groups is not null || order.MayFail());

    public long Bytes => Rows.Bytes + (Groups?.Bytes ?? 0);

    /// <summary>For tests: replaces <see cref="FewTies"/>.</summary>
    internal static AsyncLocal<int?> FewTiesInTests { get; } = new();

    private bool ArrivesInOrder => sortedKeys > order.Keys.Length;

    private int SortedKeys => Math.Min(sortedKeys, order.Keys.Length);

    /// <summary>Notes that the next records are those of another range.</summary>
    /// <param name="sortedBy">Its <see cref="ScanRequest.SortedKeys"/>.</param>
    /// <param name="countsTies">Whether to set <see cref="IsInTies"/>.</param>
    public void BeginRange(int sortedBy, bool countsTies)
    {
        sortedKeys = sortedBy;
        tiedValues = countsTies ? tiedValues ?? new Scalar[sortValues.Length] : null;
        ties = 0;
        IsRangeDone = false;
    }

    public void KeepOnlyPlaces()
    {
        KeepsOnlyPlaces = true;
        Rows.ForgetContents();
    }

    /// <summary>
    /// Computes all terms on the evaluator's record, and returns whether it passes the filter. It changes nothing, so the
    /// caller may try again with another form of the record.
    /// </summary>
    public bool Evaluate()
    {
        IsRangeDone = false;
        if (!PassesFilter())
        {
            return false;
        }

        ValueRoom room = default;
        for (int i = 0; i < sortValues.Length; i++)
        {
            sortValues[i] = room.Take(evaluator.Evaluate(order.Keys[i].Term));
        }

        if (Groups is not null && request.KnownTypes is { } types && types.Lack(evaluator.Json))
        {
            evaluator.NeedsApplication = true;
        }

        Groups?.Evaluate(evaluator, ref room);
        TakeFailure();
        return true;
    }

    /// <summary>Counts the record that has just passed <see cref="Evaluate"/>.</summary>
    /// <returns>Whether it is among the best rows so far. The caller must then call <see cref="Keep"/>.</returns>
    public bool Offer(ReadOnlySpan<byte> id)
    {
        Matched++;
        Groups?.Add(sortValues, id);
        if (Groups is not null && request.Except is null)
        {
            return false;
        }

        CountTies();
        if (!IsWanted(sortValues, id))
        {
            return false;
        }

        DropSkippedRows();
        if (MaySkip && ArrivesInOrder && Skipped < request.Skip)
        {
            NoteSkipped(1);
            return false;
        }

        return true;
    }

    /// <summary>Keeps the record that <see cref="Offer"/> has just accepted, with either its columns or all of it.</summary>
    public void Keep(ReadOnlySpan<byte> id, Scalar[]? columns, KeyValue? record, StoredVersion stored)
    {
        Scalar[] values = sortValues is [] ? [] : Array.ConvertAll(sortValues, static one => one.Detach());
        Add(
            new(new(values, id.ToArray()))
            {
                Columns = columns,
                Record = record,
                Stored = stored,
                Failure = Failure,
            }
        );
    }

    /// <summary>Adds a row that a step has evaluated.</summary>
    public void Merge(Row row)
    {
        IsRangeDone = false;
        if (IsWanted(row.Place.Values, row.Place.Id))
        {
            Add(row);
        }
    }

    /// <summary>Notes that rows were dropped which come behind all that this scan has kept, or tie with them.</summary>
    public void NoteSkipped(long rows)
    {
        Skipped += Rows.Count + rows;
        Rows.Drop(rows);
    }

    private bool IsWanted(Scalar[] values, ReadOnlySpan<byte> id)
    {
        if (request.After is { } after && order.Compare(values, id, after) <= 0)
        {
            return false;
        }

        if ((Rows.Bound ?? request.Before) is { } bound && order.Compare(values, id, bound) > 0)
        {
            IsRangeDone = IsBehindAllBefore(values, bound);
            return false;
        }

        return true;
    }

    private void Add(Row row)
    {
        if (KeepsOnlyPlaces && row.Failure == ArithmeticFailure.None)
        {
            (row.Record, row.Columns) = (null, null);
        }

        Rows.Add(row);
        IsRangeDone = ArrivesInOrder && Rows.Bound is { } bound && order.Compare(row.Place, bound) >= 0;
    }

    private void CountTies()
    {
        if (tiedValues is null)
        {
            return;
        }

        if (order.Compare(sortValues, tiedValues, SortedKeys) != 0)
        {
            ties = 0;
            for (int i = 0; i < SortedKeys; i++)
            {
                tiedValues[i] = sortValues[i].Detach();
            }
        }

        ties++;
    }

    /// <summary>
    /// Returns false if one of the conditions is false without a failure. Their order does not count, because an index may
    /// rule a record out by any of them.
    /// </summary>
    private bool PassesFilter()
    {
        Failure = ArithmeticFailure.None;
        evaluator.Failure = ArithmeticFailure.None;
        foreach (Term condition in conditions)
        {
            if (!evaluator.Holds(condition) && evaluator.Failure == ArithmeticFailure.None)
            {
                return false;
            }

            TakeFailure();
        }

        return true;
    }

    private void TakeFailure()
    {
        Failure = Failure == ArithmeticFailure.None ? evaluator.Failure : Failure;
        evaluator.Failure = ArithmeticFailure.None;
    }

    /// <summary>Returns whether a record with these sort values, and so all that follow it in its range, come behind a place.</summary>
    private bool IsBehindAllBefore(Scalar[] values, RowPlace place) =>
        ArrivesInOrder || order.Compare(values, place.Values, SortedKeys) > 0;

    /// <summary>Drops the kept rows if all of them are to be skipped, and no later record can come between them.</summary>
    private void DropSkippedRows()
    {
        if (
            MaySkip
            && Skipped + Rows.Count <= request.Skip
            && Rows is { Bound: null, Last: { } last }
            && IsBehindAllBefore(sortValues, last)
        )
        {
            NoteSkipped(0);
        }
    }
}
