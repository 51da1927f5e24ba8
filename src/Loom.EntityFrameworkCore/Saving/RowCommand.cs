using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Saving;

/// <summary>
/// The insert, update or delete of one row in <c>SaveChanges</c>. All its values are fixed before the commit, so it can run
/// again without touching an entity.
/// </summary>
internal sealed class RowCommand
{
    private readonly IReadOnlyModificationCommand source;
    private readonly Table table;
    private readonly EntityState state;
    private readonly Dictionary<TableColumn, object?> values = [];
    private readonly Dictionary<TableColumn, object?> expected = [];
    private readonly List<(TableColumn Column, object?[] Path, string Json)> patches = [];
    private readonly List<IColumnModification> readBack = [];
    private bool hasNewId;
    private TableRow? written;

    private RowCommand(IReadOnlyModificationCommand source)
    {
        this.source = source;
        table = Table.Of(source.StoreStoredProcedure is null ? source.Table! : throw DbErrors.NoSql());
        state = source.EntityState;
    }

    public IReadOnlyList<IUpdateEntry> Entries => source.Entries;

    /// <summary>Reads a command of EF Core. It gives the generated values to the entities, from which EF Core takes those of children.</summary>
    public static async ValueTask<RowCommand> PrepareAsync(IReadOnlyModificationCommand source, IdPool ids)
    {
        RowCommand command = new(source);
        await command.PrepareAsync(ids).ConfigureAwait(false);
        return command;
    }

    /// <summary>Makes the change. It returns false if the row is gone, or a concurrency token has changed.</summary>
    public bool TryRun(Workspace workspace)
    {
        if (state == EntityState.Added)
        {
            workspace.Insert(written ??= TableRow.Create(table, values), hasNewId);
            return true;
        }

        object?[] key = Array.ConvertAll(table.Key.Columns, column => expected[column]);
        if (
            workspace.Get(table, table.Key.Encode(key)) is not { } row
            || expected.Any(one => !ValueEquality.Same(row[one.Key], one.Value))
        )
        {
            return false;
        }

        if (state == EntityState.Deleted)
        {
            workspace.Delete(row);
            return true;
        }

        // EF Core sends only the changed part of a document, so two writers of different parts both succeed.
        Dictionary<TableColumn, object?> changed = patches.Count == 0 ? values : new(values);
        foreach ((TableColumn column, object?[] path, string json) in patches)
        {
            changed[column] = JsonPaths.Set((string?)row[column], path, json);
        }

        written = workspace.Update(row, changed);
        return true;
    }

    /// <summary>Gives the entities the stored values of the columns that EF Core reads back after an update.</summary>
    public void Complete() => readBack.ForEach(one => Give(one, written![table[one.ColumnName]]));

    private static void Give(IColumnModification modification, object? stored) =>
        modification.Value = modification.TypeMapping?.Converter is { } converter
            ? converter.ConvertFromProvider(stored)
            : stored;

    private static object?[] PathOf(StructuredJsonPath path)
    {
        int next = 0;
        return [.. path.Segments.Select(step => step.IsArray ? (object?)path.Indices![next++] : step.PropertyName)];
    }

    private async ValueTask PrepareAsync(IdPool ids)
    {
        foreach (IColumnModification modification in source.ColumnModifications)
        {
            TableColumn column = table[modification.ColumnName];
            RelationalTypeMapping? mapping = modification.TypeMapping;
            if (modification.IsCondition)
            {
                expected[column] = Stored(column, Values.ToStored(mapping, modification.OriginalValue));
            }

            if (modification.JsonPath is { IsRoot: false } path)
            {
                // The value of a single property is that of the entity, and any other part is JSON already.
                RelationalTypeMapping part = modification.Property?.GetRelationalTypeMapping() ?? mapping!;
                patches.Add((column, PathOf(path), JsonPaths.Write(Values.ToStored(part, modification.Value), part)));
            }
            else if (modification.IsWrite)
            {
                values[column] = Values.ToStored(mapping, modification.Value);
            }
            else if (
                modification.IsRead && (state == EntityState.Added || column.Default.Kind == DefaultKind.RowVersion)
            )
            {
                Give(
                    modification,
                    values[column] = column.Limits.Fit(await GenerateAsync(column, ids).ConfigureAwait(false))
                );
            }
            else if (modification.IsRead)
            {
                readBack.Add(modification);
            }
        }

        // The columns of the other types in the table get their defaults too.
        foreach (TableColumn column in state == EntityState.Added ? table.Columns : [])
        {
            if (!values.ContainsKey(column) && column.Default.Kind != DefaultKind.Counter)
            {
                values[column] = column.Default.Next(column.Type);
            }
        }
    }

    /// <summary>An entity keeps a time or a number as it was given, and its row has that rounded.</summary>
    private static object? Stored(TableColumn column, object? original) =>
        original is decimal or DateTime or DateTimeOffset or TimeOnly or TimeSpan
            ? column.Limits.Fit(original)
            : original;

    private async ValueTask<object?> GenerateAsync(TableColumn column, IdPool ids)
    {
        if (column.Default.Kind != DefaultKind.Counter)
        {
            return column.Default.Next(column.Type);
        }

        hasNewId |= table.Key.Columns.Contains(column);
        return await ids.NextAsync(column).ConfigureAwait(false);
    }
}
