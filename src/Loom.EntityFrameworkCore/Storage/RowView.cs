using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Storage;

/// <summary>The tables as a statement sees them: the stored rows, with the changes of its own transaction on top.</summary>
/// <param name="Stored">The stored rows.</param>
/// <param name="Changes">The changes.</param>
/// <param name="Log">Takes what is read of the stored rows, if the commit must check that. Otherwise null.</param>
internal sealed record RowView(Snapshot Stored, Changes Changes, ReadLog? Log = null)
{
    public TableRow? Get(Table table, ReadOnlyMemory<byte> id)
    {
        if (Changes.Of(table)?.Rows.GetValueOrDefault(id) is { } change)
        {
            return TableChanges.As(table, change.Row);
        }

        TableRow? row = Stored.Get(table, id);
        Log?.NoteRow(table, id, row);
        return row;
    }

    /// <summary>
    /// Counts some positions of a key or an index without reading their rows. It returns null if the transaction has changed
    /// that table, or if the index is not built.
    /// </summary>
    public long? TryCount(TableIndex index, PositionRange range)
    {
        long? count = Changes.Of(index.Table) is null ? Stored.TryCount(index, range) : null;
        if (count is not null)
        {
            Log?.NoteSameRows(index, range);
        }

        return count;
    }

    /// <summary>Returns the rows that have these values in the first columns of a key or an index.</summary>
    public IEnumerable<TableRow> Find(TableIndex index, object?[] values)
    {
        if (!index.IsKey || values.Length < index.Columns.Length)
        {
            return Scan(index, index.RangeOf(values));
        }

        return Get(index.Table, index.Encode(values)) is { } row ? [row] : [];
    }

    /// <summary>Returns the rows at some positions of a key or an index, in its order.</summary>
    public IEnumerable<TableRow> Scan(TableIndex index, PositionRange range)
    {
        foreach (TableRow row in Lend(index, range, new(IsDescending: false)))
        {
            yield return row.Owned();
        }
    }

    /// <summary>Returns the rows at some positions of a key or an index. Each is valid until the next.</summary>
    public IEnumerable<TableRow> Lend(TableIndex index, PositionRange range, ScanOrder order)
    {
        if (Changes.Of(index.Table) is not { } own)
        {
            return Stored.Lend(index, range, order, Log).Select(static entry => entry.Row);
        }

        bool isDescending = order.IsDescending;
        return Merge(
            Stored
                .Lend(index, range, order with { IsAny = false }, Log)
                .Where(entry => !own.Rows.ContainsKey(entry.Row.Id)),
            IndexEntry.Within(own.EntriesIn(index), range, isDescending),
            isDescending ? -1 : 1
        );
    }

    private IEnumerable<TableRow> Merge(IEnumerable<IndexEntry> stored, IEnumerable<IndexEntry> own, int direction)
    {
        using IEnumerator<IndexEntry> rest = own.GetEnumerator();
        bool hasOwn = rest.MoveNext();
        foreach (IndexEntry entry in stored)
        {
            for (; hasOwn && direction * IndexEntry.Order.Compare(rest.Current, entry) < 0; hasOwn = rest.MoveNext())
            {
                Stored.Meter.Tick();
                yield return rest.Current.Row;
            }

            yield return entry.Row;
        }

        for (; hasOwn; hasOwn = rest.MoveNext())
        {
            Stored.Meter.Tick();
            yield return rest.Current.Row;
        }
    }
}
