using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>Creates the errors for a write that breaks a key. They name no values, because messages reach logs.</summary>
internal static class RuleErrors
{
    public static LoomDbException Duplicate(TableIndex index) =>
        new(
            LoomSqlStates.UniqueViolation,
            $"Another row of {index.Table} has the same value in {index}. Nothing was applied. Give another value, or update that row."
        )
        {
            TableName = index.Table.ToString(),
            ConstraintName = index.Name,
        };

    public static LoomDbException NoParent(Reference reference) =>
        Broken(
            reference,
            $"A row of {reference.Child} refers to no row of {reference.Parent}",
            reference.Child.IsOfShape
                ? $"That key belongs to another release or context. Give the key of a row that exists. If the key is no longer needed, say so with HasRemovedColumns(\"{reference.Columns[0].Name}\") on the entity, or with modelBuilder.HasRemovedTables(\"{reference.Parent.Name}\")"
                : "Add that row first, or give the key of one that exists"
        );

    public static LoomDbException HasChildren(Reference reference) =>
        Broken(
            reference,
            $"A row of {reference.Child} still refers to this row of {reference.Parent}",
            reference.Child.IsOfShape
                ? $"That key belongs to another release or context. Delete or change such rows there. If the key is no longer needed, say so with modelBuilder.HasRemovedTables(\"{reference.Child.Name}\"), or with HasRemovedColumns(\"{reference.Columns[0].Name}\") on that entity"
                : "Delete or change such rows first, or configure OnDelete(DeleteBehavior.Cascade)"
        );

    /// <summary>Returns the error for a rule that this model lacks, and a running server relies on.</summary>
    public static LoomDbException OfRunningServer(Table table, RowRule rule) =>
        new(
            rule.SqlState,
            $"The write would break the rule of {table} that {rule.Name}. This model lacks that rule, but a running server has it. Nothing was applied. Change the write, or repeat it when the last server of that release has stopped."
        )
        {
            TableName = table.ToString(),
            ColumnName = rule.Columns is [var only] ? only.Name : null,
            ConstraintName = rule.Constraint,
        };

    public static LoomDbException WouldLose(TableColumn column, string path) =>
        new(
            LoomSqlStates.DataException,
            $"The write would lose the values of {path} in {column.TableName}, which this model lacks, because it changes or replaces elements that have one. Nothing was applied. Repeat it on a server that has that property. If the property is no longer needed, say so with HasRemovedColumns(\"{path}\") on the entity."
        )
        {
            TableName = column.TableName,
            ColumnName = column.Name,
        };

    public static NotSupportedException KeyChanged(Table table) =>
        new(
            $"The primary key of a row of {table} cannot change. Nothing was applied. Delete the row, and add one with the new key."
        );

    private static LoomDbException Broken(Reference reference, string what, string advice) =>
        new(
            LoomSqlStates.ForeignKeyViolation,
            $"{what}, which breaks the foreign key {reference.Name}. Nothing was applied. {advice}."
        )
        {
            TableName = reference.Child.ToString(),
            ConstraintName = reference.Name,
        };
}
