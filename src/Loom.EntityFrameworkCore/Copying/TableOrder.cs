using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>Orders tables so that parents come first, and postpones the foreign keys for which no such order exists.</summary>
/// <remarks>The target's foreign keys hold after each step, so a copy that stops leaves no orphans.</remarks>
internal static class TableOrder
{
    public static List<TableCopy> Of(List<TableCopy> tables)
    {
        Dictionary<ITable, TableCopy> byTarget = tables.ToDictionary(table => table.Target);
        Dictionary<TableCopy, List<TableCopy>> parents = tables.ToDictionary(
            table => table,
            _ => new List<TableCopy>()
        );

        // Required keys go first, so that the key which closes a cycle is an optional one.
        foreach (
            IForeignKeyConstraint key in tables
                .SelectMany(table => table.Target.ForeignKeyConstraints)
                .Where(key => byTarget.ContainsKey(key.PrincipalTable))
                .OrderBy(key => key.Columns.Any(column => column.IsNullable))
        )
        {
            (TableCopy child, TableCopy parent) = (byTarget[key.Table], byTarget[key.PrincipalTable]);
            if (WithAncestors([parent]).Contains(child))
            {
                Postpone(child, key);
            }
            else
            {
                parents[child].Add(parent);
            }
        }

        return WithAncestors(tables);

        List<TableCopy> WithAncestors(List<TableCopy> some)
        {
            List<TableCopy> ordered = [];
            HashSet<TableCopy> seen = [];
            some.ForEach(Visit);
            return ordered;

            void Visit(TableCopy table)
            {
                if (seen.Add(table))
                {
                    parents[table].ForEach(Visit);
                    ordered.Add(table);
                }
            }
        }
    }

    /// <summary>Until it is linked, a row refers to nothing. If it must have a parent in its own table, it refers to itself.</summary>
    private static void Postpone(TableCopy table, IForeignKeyConstraint key)
    {
        // A column that the source lacks stays null, or has a default.
        if (!key.Columns.All(table.To.Contains))
        {
            return;
        }

        IColumn[] optional = [.. key.Columns.Where(column => column.IsNullable)];
        (IColumn Own, IColumn Parent)[] pairs =
        [
            .. key.Columns.Zip(key.PrincipalColumns).Where(pair => pair.First != pair.Second),
        ];
        if (
            key.PrincipalTable == key.Table
            && (optional.Length == 0 || optional.Any(HasUniqueNulls))
            && !pairs.Any(pair => key.Table.PrimaryKey!.Columns.Contains(pair.Own))
        )
        {
            Array.ForEach(pairs, pair => table.Postpone(pair.Own, pair.Parent));
        }
        else if (optional.Length > 0)
        {
            Array.ForEach(optional, column => table.Postpone(column, standIn: null));
        }
        else
        {
            throw LoomCopyException.Refused(
                $"The required foreign key {key.Name} closes a cycle, so no row of {table} can be inserted first",
                "Make one foreign key of that cycle optional in the target's model"
            );
        }
    }

    /// <summary>An index such as "the roots have different names" would reject children that have no parent yet.</summary>
    private static bool HasUniqueNulls(IColumn column) =>
        column.Table.Indexes.Any(index =>
            index is { IsUnique: true, Filter: { } filter }
            && filter.Contains(column.Name, StringComparison.OrdinalIgnoreCase)
            && filter.Contains("IS NULL", StringComparison.OrdinalIgnoreCase)
        );
}
