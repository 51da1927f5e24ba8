using Loom.Core.Model;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Migrations;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>Takes the writes of one run of a statement, and enforces keys, foreign keys and cascades on them.</summary>
/// <remarks>
/// It writes nothing to the store. It leaves the changed rows, the stored data on which they rely, and the locks that
/// PostgreSQL would have taken. After an error it is discarded, which undoes the statement.
/// </remarks>
/// <param name="stored">The stored rows.</param>
/// <param name="changes">What the transaction has written before this statement.</param>
/// <param name="reads">The log of a serializable transaction, or null.</param>
internal sealed class Workspace(Snapshot stored, Changes changes, ReadLog? reads = null)
{
    /// <summary>The max number of rows in one commit. The rest of its operations is for conditions.</summary>
    public const int MaxRows = OperationLimits.MaxOperations - 10_000;

    private readonly Queue<(TableRow? Old, TableRow? Next)> unsettled = [];
    private readonly List<(Table Table, long? Mark, OtherRules Others)> known = [];

    /// <summary>Whether the rules of other models count. They do not while a model is defined, which may remove some.</summary>
    public bool KeepsOtherRules { get; set; } = true;

    public Snapshot Stored => stored;

    public Changes Changes { get; private set; } = changes;

    /// <summary>What must still hold in the store when the changes are committed.</summary>
    public ReadLog Log { get; } = new();

    /// <summary>The locks that the writes need, in their order, each with its table. One may be there twice.</summary>
    public List<(RowLock Lock, Table Table)> Locks { get; } = [];

    /// <summary>The rows that this statement has written, and no earlier one.</summary>
    public List<(Table Table, ReadOnlyMemory<byte> Id)> Written { get; } = [];

    /// <summary>The memory of the uncommitted rows that this statement has replaced.</summary>
    public long SupersededBytes { get; private set; }

    /// <summary>The stored row because of which the statement has failed: a duplicate or a child. Otherwise null.</summary>
    public TableRow? Obstacle { get; private set; }

    private RowView Unlogged => new(stored, Changes);

    /// <summary>Returns the tables for a statement that searches for its rows.</summary>
    /// <param name="isProtected">Whether the commit must check all that is read, and not only the rows that change.</param>
    public RowView View(bool isProtected) => new(stored, Changes, reads ?? (isProtected ? Log : null));

    /// <summary>Returns the revision at which a table or its rules were last defined, or null if it does not exist.</summary>
    public long? MarkOf(Table table) => Know(table).Mark;

    /// <summary>Reads a row, on whose state or absence the statement then relies.</summary>
    public TableRow? Get(Table table, ReadOnlyMemory<byte> id) => new RowView(stored, Changes, Log).Get(table, id);

    /// <param name="row">The new row.</param>
    /// <param name="hasNewId">Whether a counter has given a part of its key, so that no other writer wants that key.</param>
    public void Insert(TableRow row, bool hasNewId = false)
    {
        if (Get(row.Table, row.Id) is { } other)
        {
            NoteObstacle(other);
            throw RuleErrors.Duplicate(row.Table.Key);
        }

        if (!hasNewId)
        {
            Locks.Add((RowLock.OnValue(row.Table.Key, row.Id.Span), row.Table));
        }

        Put(null, row);
    }

    /// <summary>Changes some columns of a row, and gives it a new version.</summary>
    public TableRow Update(TableRow old, IReadOnlyDictionary<TableColumn, object?> values)
    {
        Table table = old.Table;
        if (
            table.Key.Columns.Any(column =>
                values.TryGetValue(column, out object? value)
                && !ValueEquality.Same(column.Limits.Fit(value), old[column])
            )
        )
        {
            throw RuleErrors.KeyChanged(table);
        }

        if (!table.Versions.All(values.ContainsKey))
        {
            Dictionary<TableColumn, object?> more = new(values);
            Array.ForEach(table.Versions, column => more.TryAdd(column, column.Default.Next(column.Type)));
            values = more;
        }

        foreach (UnknownParts parts in OthersOf(table).Parts)
        {
            if (values.GetValueOrDefault(parts.Column) is string document && old[parts.Column] is string before)
            {
                values = new Dictionary<TableColumn, object?>(values) { [parts.Column] = parts.Keep(before, document) };
            }
        }

        TableRow next = old.With(values);
        Put(old, next);
        return next;
    }

    public void Delete(TableRow old) => Put(old, null);

    /// <summary>Makes the changes of a transaction again, for its commit. Rules that other rows could have broken are checked anew.</summary>
    /// <exception cref="LoomDbException">A row has changed since the transaction wrote it, or a rule is broken.</exception>
    public void Repeat(Changes written)
    {
        foreach ((ReadOnlyMemory<byte> id, RowChange change) in written.Tables.Values.SelectMany(table => table.Rows))
        {
            if (change is { Row: null, Basis: 0 })
            {
                continue;
            }

            TableRow? old = Get(change.Table, id);
            RequireBasis(change, old);
            Put(old, change.Row);
        }

        Settle();
    }

    /// <summary>Throws unless a change was made to the row that is stored now.</summary>
    public static void RequireBasis(RowChange change, TableRow? present)
    {
        if ((present?.Revision ?? 0) != change.Basis)
        {
            throw change.Basis == 0 ? RuleErrors.Duplicate(change.Table.Key) : DbErrors.Changed();
        }
    }

    /// <summary>Runs the cascades of the writes so far, and then checks their keys. PostgreSQL does that after each statement.</summary>
    public void Settle()
    {
        List<(TableRow? Old, TableRow? Next)> written = [];
        while (unsettled.TryDequeue(out (TableRow? Old, TableRow? Next) write))
        {
            written.Add(write);
            if (write is ({ } deleted, null))
            {
                Cascade(deleted);
            }
        }

        // PostgreSQL checks foreign keys last, so a statement that breaks both kinds of rule reports the duplicate.
        foreach ((TableRow? old, TableRow? next) in written)
        {
            if (Present(next) is { } present)
            {
                RequireUnique(old, present);
            }
        }

        foreach ((TableRow? old, TableRow? next) in written)
        {
            if (old is not null)
            {
                RequireNoOrphans(old, next);
            }

            if (Present(next) is { } present)
            {
                RequireParents(old, present);
                RequireOtherRules(old, present);
            }
        }

        // A cascade may have deleted or changed the row since.
        TableRow? Present(TableRow? row) => row is null ? null : Unlogged.Get(row.Table, row.Id);
    }

    private static bool Cascades(Reference reference) =>
        reference.OnDelete is ReferentialAction.Cascade or ReferentialAction.SetNull or ReferentialAction.SetDefault;

    /// <summary>Returns the values of some columns, or null if one is null or all are as in another version of the row.</summary>
    private static object?[]? NewValues(TableRow row, TableRow? other, TableColumn[] columns)
    {
        object?[] values = row.ValuesOf(columns);
        return values.Contains(null) || (other is not null && ValueEquality.Same(values, other.ValuesOf(columns)))
            ? null
            : values;
    }

    /// <summary>The same for the columns of a key, which may be one of another model.</summary>
    private static object?[]? NewValues(TableRow row, TableRow? other, TableIndex key) =>
        NewValues(TableChanges.As(key.Table, row)!, TableChanges.As(key.Table, other), key.Columns);

    private (Table Table, long? Mark, OtherRules Others) Know(Table table)
    {
        foreach ((Table Table, long? Mark, OtherRules Others) one in known)
        {
            if (one.Table == table)
            {
                return one;
            }
        }

        KeyRange key = KeyRange.Single(stored.Database.MapOf(table).Table);
        long? mark = stored.Read(new(key)).KeyValues is [var only] ? only.ModRevision.Number : null;
        OtherRules others =
            mark is { } revision && KeepsOtherRules && !table.IsOfShape
                ? StoredTables.AsOf(stored.Database, revision).RulesBeyond(table)
                : OtherRules.None;
        known.Add((table, mark, others));
        return known[^1];
    }

    private OtherRules OthersOf(Table table) => Know(table).Others;

    /// <summary>Returns the foreign keys to a table, also those that only other models have.</summary>
    private Reference[] ChildrenOf(Table table) =>
        OthersOf(table).Children is [_, ..] others ? [.. table.Children, .. others] : table.Children;

    private void Put(TableRow? old, TableRow? next)
    {
        Table table = (old ?? next)!.Table;
        ReadOnlyMemory<byte> id = (old ?? next)!.Id;
        next = next is null ? null : OthersOf(table).LeaveToBackfills(old, next);
        if (Changes.Of(table)?.Rows.ContainsKey(id) == true)
        {
            SupersededBytes += old?.Bytes ?? 0;
        }
        else
        {
            Written.Add((table, id));
            Log.NoteRow(table, id, old);
            if (old is not null)
            {
                Locks.Add((RowLock.OnRow(old), table));
            }
        }

        Changes = Changes.With(table, old, next);
        unsettled.Enqueue((old, next));
        stored.Meter.Tick();
        stored.Meter.Hold((old?.Bytes ?? 0) + (next?.Bytes ?? 0));
        if (Changes.Count > MaxRows || Changes.Bytes > stored.Database.Store.Replica.Options.MaxRequestBytes)
        {
            throw DbErrors.TooLarge();
        }
    }

    private void NoteObstacle(TableRow row) =>
        Obstacle = Changes.Of(row.Table)?.Rows.ContainsKey(row.Id) == true ? null : row;

    private void Cascade(TableRow deleted)
    {
        foreach (Reference reference in ChildrenOf(deleted.Table).Where(Cascades))
        {
            if (NewValues(deleted, null, reference.ParentIndex) is not { } key)
            {
                continue;
            }

            // The view is immutable, so it goes on while its rows are changed.
            foreach (TableRow child in FindAll(reference.ChildIndex, key))
            {
                if (reference.OnDelete == ReferentialAction.Cascade)
                {
                    Delete(child);
                }
                else
                {
                    bool setsNull = reference.OnDelete == ReferentialAction.SetNull;
                    _ = Update(
                        child,
                        reference.Columns.ToDictionary(
                            column => column,
                            column => setsNull ? null : column.Default.Constant
                        )
                    );
                }
            }
        }
    }

    private void RequireNoOrphans(TableRow old, TableRow? next)
    {
        foreach (Reference reference in ChildrenOf(old.Table).Where(one => next is not null || !Cascades(one)))
        {
            if (
                NewValues(old, next, reference.ParentIndex) is { } key
                && FindAll(reference.ChildIndex, key).FirstOrDefault() is { } child
                && !HasParent(reference, key)
            )
            {
                Log.NoteRow(child.Table, child.Id, child);
                NoteObstacle(child);
                throw OthersOf(old.Table).Contradicted.Contains(reference)
                    ? RuleClaims.ErrorOf(stored.Database, reference.Child, RowRule.Of(reference))
                    : RuleErrors.HasChildren(reference);
            }
        }
    }

    private void RequireParents(TableRow? old, TableRow row)
    {
        foreach (Reference reference in row.Table.Parents.Where(one => IsFilled(row, one)))
        {
            TableRow? checkedBefore = old is not null && IsFilled(old, reference) ? old : null;
            if (NewValues(row, checkedBefore, reference.Columns) is { } key && !HasParent(reference, key))
            {
                throw RuleErrors.NoParent(reference);
            }
        }

        // The write of a backfill checks the key that a row lacks until then.
        static bool IsFilled(TableRow one, Reference key) =>
            Array.TrueForAll(key.Columns, column => column.Backfill is null || one.Has(column));
    }

    /// <summary>Checks the rules that other models have added. A row that has broken one before may go on doing so.</summary>
    private void RequireOtherRules(TableRow? own, TableRow written)
    {
        OtherRules others = OthersOf(written.Table);
        if (others.Stored is not { } table)
        {
            return;
        }

        TableRow? old = TableChanges.As(table, own);
        TableRow row = TableChanges.As(table, written)!;
        foreach (RowRule rule in others.Checks.Where(one => !others.AwaitsBackfill(row, one.Columns)))
        {
            if (!rule.Holds(row, Unlogged) && (old is null || rule.Holds(old, Unlogged)))
            {
                throw RuleClaims.ErrorOf(stored.Database, table, rule);
            }
        }

        foreach (Reference reference in others.Parents.Where(one => !others.AwaitsBackfill(row, one.Columns)))
        {
            if (NewValues(row, old, reference.Columns) is { } key && !HasParent(reference, key))
            {
                throw others.MayLapse(reference)
                    ? RuleClaims.ErrorOf(stored.Database, table, RowRule.Of(reference))
                    : RuleErrors.NoParent(reference);
            }
        }
    }

    private bool HasParent(Reference reference, object?[] key)
    {
        TableIndex index = reference.ParentIndex;
        TableRow? parent = Unlogged.Find(index, key).FirstOrDefault();
        if (parent is null)
        {
            NoteNoNewRows(index, key);
        }
        else if (index.IsKey)
        {
            Log.NoteExists(parent);
        }
        else
        {
            // An update can change an alternate key.
            Log.NoteRow(parent.Table, parent.Id, parent);
        }

        return parent is not null;
    }

    /// <summary>The store checks this again when it applies the commit. Only this check knows the index, and fails at once.</summary>
    private void RequireUnique(TableRow? old, TableRow row)
    {
        foreach (TableIndex index in row.Table.Indexes.Where(one => one is { IsUnique: true, IsKey: false }))
        {
            if (
                index.ValueOf(row) is not { } value
                || MapKeys.HasNull(value.Span)
                || (old is not null && index.ValueOf(old) is { } before && before.Span.SequenceEqual(value.Span))
            )
            {
                continue;
            }

            Locks.Add((RowLock.OnValue(index, value.Span), row.Table));
            if (
                Unlogged
                    .Scan(index, PositionRange.Under(value.Span))
                    .FirstOrDefault(one => !one.Id.Span.SequenceEqual(row.Id.Span)) is
                { } other
            )
            {
                Log.NoteRow(other.Table, other.Id, other);
                NoteObstacle(other);
                throw RuleErrors.Duplicate(index);
            }
        }
    }

    /// <summary>Returns the rows with these first values in an index, and makes the commit fail if another joins them.</summary>
    private IEnumerable<TableRow> FindAll(TableIndex index, object?[] values)
    {
        NoteNoNewRows(index, values);
        return Unlogged.Find(index, values);
    }

    private void NoteNoNewRows(TableIndex index, object?[] values)
    {
        if (index.IsKey && values.Length == index.Columns.Length)
        {
            _ = Get(index.Table, index.Encode(values));
        }
        else
        {
            Log.NoteNoNewRows(index, index.RangeOf(values));
        }
    }
}
