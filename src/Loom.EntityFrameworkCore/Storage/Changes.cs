using System.Collections.Immutable;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Storage;

/// <summary>
/// The rows that a transaction has written and not yet committed. It is immutable, so a savepoint is one such object, and an
/// open reader does not see later writes.
/// </summary>
/// <param name="Tables">The changes by the name of each table, because contexts with different models may share them.</param>
/// <param name="Count">The number of changed rows.</param>
/// <param name="Bytes">The size of their JSON.</param>
internal sealed record Changes(ImmutableSortedDictionary<string, TableChanges> Tables, int Count, long Bytes)
{
    public static Changes None { get; } =
        new(ImmutableSortedDictionary.Create<string, TableChanges>(StringComparer.Ordinal), 0, 0);

    public TableChanges? Of(Table table) => Count == 0 ? null : Tables.GetValueOrDefault(table.Name);

    /// <summary>Returns these changes and one more.</summary>
    /// <param name="table">The table.</param>
    /// <param name="old">The row that the writer has seen, or null for an insert.</param>
    /// <param name="next">The new row, or null for a delete.</param>
    public Changes With(Table table, TableRow? old, TableRow? next)
    {
        ReadOnlyMemory<byte> id = (old ?? next)!.Id;
        TableChanges rows = Of(table) ?? new(table);
        RowChange? earlier = rows.Rows.GetValueOrDefault(id);
        return new(
            Tables.SetItem(table.Name, rows.With(id, new(table, next, earlier?.Basis ?? old?.Revision ?? 0))),
            Count + (earlier is null ? 1 : 0),
            Bytes + (next?.Json.Length ?? 0) - (earlier?.Row?.Json.Length ?? 0)
        );
    }
}

/// <summary>What has become of one row.</summary>
/// <param name="Table">The table, in the model of the last writer.</param>
/// <param name="Row">The new row, or null if it is deleted.</param>
/// <param name="Basis">The revision of the stored row that it replaces, or 0 if there was none.</param>
internal sealed record RowChange(Table Table, TableRow? Row, long Basis);

/// <summary>The changes of one table. It sorts them for an index when that is first read, and keeps that order from then on.</summary>
internal sealed class TableChanges(Table table)
{
    private Dictionary<TableIndex, ImmutableSortedSet<IndexEntry>>? sorted;

    public Table Table => table;

    public ImmutableSortedDictionary<ReadOnlyMemory<byte>, RowChange> Rows { get; private init; } =
        ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, RowChange>(ByteOrder.Instance);

    /// <summary>Returns the row as a table of the reader's model has it.</summary>
    public static TableRow? As(Table reader, TableRow? row) =>
        row is null || row.Table == reader ? row : new(reader, row.Id, row.Json, row.Revision);

    public ImmutableSortedSet<IndexEntry> EntriesIn(TableIndex index)
    {
        sorted ??= [];
        if (!sorted.TryGetValue(index, out ImmutableSortedSet<IndexEntry>? entries))
        {
            entries = Rows
                .Values.Select(change => EntryOf(index, change.Row))
                .OfType<IndexEntry>()
                .ToImmutableSortedSet(IndexEntry.Order);
            sorted[index] = entries;
        }

        return entries;
    }

    public TableChanges With(ReadOnlyMemory<byte> id, RowChange change)
    {
        TableRow? old = Rows.GetValueOrDefault(id)?.Row;
        return new(change.Table)
        {
            Rows = Rows.SetItem(id, change),
            sorted = sorted?.ToDictionary(one => one.Key, Moved),
        };

        ImmutableSortedSet<IndexEntry> Moved(KeyValuePair<TableIndex, ImmutableSortedSet<IndexEntry>> one)
        {
            ImmutableSortedSet<IndexEntry> rest = EntryOf(one.Key, old) is { } gone
                ? one.Value.Remove(gone)
                : one.Value;
            return EntryOf(one.Key, change.Row) is { } added ? rest.Add(added) : rest;
        }
    }

    private static IndexEntry? EntryOf(TableIndex index, TableRow? row) =>
        As(index.Table, row) is { } own && index.PositionOf(own) is { } position ? new(position, own) : null;
}
