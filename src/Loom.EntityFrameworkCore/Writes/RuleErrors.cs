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
            TableName = index.Table.Source.Name,
            ConstraintName = index.Name,
        };

    public static LoomDbException NoParent(Reference reference) =>
        Broken(
            reference,
            $"A row of {reference.Child} refers to no row of {reference.Parent}",
            "Add that row first, or give the key of one that exists"
        );

    public static LoomDbException HasChildren(Reference reference) =>
        Broken(
            reference,
            $"A row of {reference.Child} still refers to this row of {reference.Parent}",
            "Delete or change such rows first, or configure OnDelete(DeleteBehavior.Cascade)"
        );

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
            TableName = reference.Child.Source.Name,
            ConstraintName = reference.Name,
        };
}
