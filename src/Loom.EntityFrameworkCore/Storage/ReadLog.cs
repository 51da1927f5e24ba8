using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Storage;

/// <summary>Notes the stored data on which a commit relies, and turns that into conditions (rule X1).</summary>
/// <remarks>
/// A commit holds only so many conditions. So where there are many of one kind, neighbors are merged into ranges. That is
/// always safe, and costs a retry if another writer changes a row between them.
/// </remarks>
/// <param name="memory">Is charged for the notes, if they outlive their statement.</param>
internal sealed class ReadLog(QueryMeter? memory = null)
{
    /// <summary>The number of ranges that replace many conditions of one kind.</summary>
    public const int MergedRanges = 32;

    /// <summary>Above this number of changed rows in a table, their conditions are merged.</summary>
    public const int MaxSingleRows = 1000;

    private const int MaxConditions = ReadSet.MaxConditions - 1000;

    /// <summary>The max number of notes of one kind. A read of more relies on the whole table.</summary>
    private const int MaxNotes = 2 * OperationLimits.MaxOperations;

    /// <summary>The same for the reads of a transaction, which many may hold for long.</summary>
    private const int MaxLastingNotes = 5000;

    private const int NoteBytes = 400;

    private readonly Dictionary<(TableIndex Index, Kind Kind), HashSet<Note>> notes = [];
    private readonly HashSet<Table> wholeTables = [];

    private enum Kind
    {
        Unchanged,
        Absent,
        Exists,
        NoNewRows,
        SameRows,
    }

    /// <summary>Notes that a stored row must stay as it is, or stay absent if it is null.</summary>
    public void NoteRow(Table table, ReadOnlyMemory<byte> id, TableRow? row)
    {
        if (row?.Revision != TableRow.Uncommitted)
        {
            Add(table.Key, row is null ? Kind.Absent : Kind.Unchanged, new(KeyRange.Single(id), row?.Revision ?? 0));
        }
    }

    /// <summary>Notes that a row must not be deleted. It may change, so the update of a parent never stops its children.</summary>
    public void NoteExists(TableRow row)
    {
        if (row.Revision != TableRow.Uncommitted)
        {
            Add(row.Table.Key, Kind.Exists, new(KeyRange.Single(row.Id), 0));
        }
    }

    /// <summary>Notes that no row may enter these positions.</summary>
    public void NoteNoNewRows(TableIndex index, PositionRange range) =>
        Add(index, Kind.NoNewRows, new(new(range.Start, range.End), 0));

    /// <summary>Notes that no row may enter or leave these positions. For the primary key, none may change either.</summary>
    public void NoteSameRows(TableIndex index, PositionRange range) =>
        Add(index, Kind.SameRows, new(new(range.Start, range.End), 0));

    /// <summary>Returns the conditions that hold as long as all noted data is as it was in the snapshot that was read.</summary>
    public List<Compare> ToConditions(Snapshot read)
    {
        List<Compare> conditions = [];
        bool isCrowded = notes.Sum(one => CostOf(one.Key.Kind, one.Value.Count)) > MaxConditions;
        foreach (((TableIndex index, Kind kind), HashSet<Note> all) in notes)
        {
            if (read.Lacks(index) || wholeTables.Contains(index.Table))
            {
                wholeTables.Add(index.Table);
            }
            else if (all.Count > (isCrowded ? MergedRanges : MaxSingle(kind)))
            {
                foreach (PositionRange range in Merge(all, kind))
                {
                    AddRange(conditions, read, index, range, counts: kind is not (Kind.Absent or Kind.NoNewRows));
                }
            }
            else
            {
                foreach (Note note in all)
                {
                    AddSingle(conditions, read, index, kind, note);
                }
            }
        }

        foreach (Table table in wholeTables)
        {
            AddRange(conditions, read, table.Key, PositionRange.All, counts: true);
        }

        return conditions;
    }

    /// <summary>Other writers go on between absent keys and between parents, so those are merged last.</summary>
    private static int MaxSingle(Kind kind) =>
        kind switch
        {
            Kind.Unchanged => MaxSingleRows,
            Kind.Absent or Kind.Exists => MaxConditions,
            _ => 4 * MergedRanges,
        };

    private static int CostOf(Kind kind, int count) =>
        count > MaxSingle(kind) ? 2 * MergedRanges
        : kind == Kind.SameRows ? 2 * count
        : count;

    private static IEnumerable<PositionRange> Merge(HashSet<Note> all, Kind kind) =>
        all.OrderBy(note => note.Positions.Start, ByteOrder.Instance)
            .Chunk((all.Count + MergedRanges - 1) / MergedRanges)
            .Select(some => new PositionRange(
                some[0].Positions.Start.ToArray(),
                kind >= Kind.NoNewRows
                    ? some.Select(note => note.Positions.End).Max(ByteOrder.Instance).ToArray()
                    : [.. some[^1].Positions.Start.Span, 0]
            ));

    private static void AddSingle(List<Compare> conditions, Snapshot read, TableIndex index, Kind kind, Note note)
    {
        if (kind >= Kind.NoNewRows)
        {
            PositionRange range = new(note.Positions.Start.ToArray(), note.Positions.End.ToArray());
            AddRange(conditions, read, index, range, counts: kind == Kind.SameRows);
            return;
        }

        KeyRange key = KeyRange.Single(read.Database.KeyOf(index, note.Positions.Start.Span));
        conditions.Add(
            new(
                key,
                CompareTarget.Mod,
                kind == Kind.Exists ? CompareOperator.Greater : CompareOperator.Equal,
                note.Revision
            )
        );
    }

    private static void AddRange(
        List<Compare> conditions,
        Snapshot read,
        TableIndex index,
        PositionRange range,
        bool counts
    )
    {
        RangeQuery query = read.Database.QueryOf(index, range);
        conditions.Add(
            new(query.Range, CompareTarget.Mod, CompareOperator.Less, read.Revision.Number + 1)
            {
                Source = query.Source,
            }
        );
        if (counts && read.Count(index, range) is > 0 and long count)
        {
            conditions.Add(
                new(query.Range, CompareTarget.Count, CompareOperator.Equal, count) { Source = query.Source }
            );
        }
    }

    private void Add(TableIndex index, Kind kind, Note note)
    {
        if (!notes.TryGetValue((index, kind), out HashSet<Note>? all))
        {
            notes[(index, kind)] = all = [];
        }

        if (all.Count >= (memory is null ? MaxNotes : MaxLastingNotes))
        {
            wholeTables.Add(index.Table);
        }
        else if (!all.Contains(note))
        {
            memory?.Change(NoteBytes);
            all.Add(note);
        }
    }

    /// <param name="Positions">The id of a row, or a range of positions.</param>
    /// <param name="Revision">The revision of that row.</param>
    private readonly record struct Note(KeyRange Positions, long Revision);
}
