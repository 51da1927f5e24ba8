using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>Turns the changed rows of a workspace into the operations of a commit.</summary>
internal static class CommitWrites
{
    /// <summary>Returns the operations. It may add to the workspace's log, so call it before that becomes conditions.</summary>
    public static List<Operation> Of(Workspace workspace)
    {
        List<Operation> writes = new(workspace.Changes.Count);
        foreach (TableChanges changes in workspace.Changes.Tables.Values)
        {
            int count = changes.Rows.Count;
            bool hasMany = count > ReadLog.MaxSingleRows;

            // A put is refused if a unique index of the model has been dropped, so no duplicate can slip in.
            byte[] required = PackedParts.Write(
                changes
                    .Table.Indexes.Where(one => one is { IsUnique: true, IsKey: false, Table.IsOfShape: false })
                    .Select(one => Encoding.UTF8.GetBytes(one.Id))
            );
            foreach (
                KeyValuePair<ReadOnlyMemory<byte>, RowChange>[] some in changes.Rows.Chunk(
                    hasMany ? (count / ReadLog.MergedRanges) + 1 : count
                )
            )
            {
                if (hasMany && TryDeleteRange(workspace, changes.Table, some) is { } range)
                {
                    writes.Add(range);
                    continue;
                }

                foreach (
                    (ReadOnlyMemory<byte> id, RowChange change) in some.Where(one =>
                        one.Value is not { Row: null, Basis: 0 }
                    )
                )
                {
                    byte[] key = workspace.Stored.Database.KeyOf(changes.Table.Key, id.Span);
                    writes.Add(
                        change.Row is { } row
                            ? new PutOperation(key, Indexable(row).Json) { RequiredIndexes = required }
                            : new DeleteOperation(KeyRange.Single(key))
                    );
                }
            }
        }

        return writes;
    }

    /// <summary>The store would reject such a row too, but as a request that is too large.</summary>
    private static TableRow Indexable(TableRow row)
    {
        const int MaxPositionBytes = OperationLimits.MaxKeyBytes - 1024;
        return
            row.Json.Length > MaxPositionBytes / 16
            && row.Table.Indexes.FirstOrDefault(index => index.PositionOf(row)?.Length > MaxPositionBytes) is { } full
            ? throw DbErrors.TooLongForIndex(row.Table.ToString(), full.Name)
            : row;
    }

    /// <summary>Returns one operation for rows that are all deleted, and have no other between them. That keeps a commit small.</summary>
    private static DeleteOperation? TryDeleteRange(
        Workspace workspace,
        Table table,
        KeyValuePair<ReadOnlyMemory<byte>, RowChange>[] rows
    )
    {
        PositionRange range = new(rows[0].Key.ToArray(), [.. rows[^1].Key.Span, 0]);
        if (
            !Array.TrueForAll(rows, one => one.Value is { Row: null, Basis: > 0 })
            || workspace.Stored.Count(table.Key, range) != rows.Length
        )
        {
            return null;
        }

        workspace.Log.NoteSameRows(table.Key, range);
        return new(workspace.Stored.Database.QueryOf(table.Key, range).Range);
    }
}
