using System.Text;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Finds the tables that a context may have renamed. It would otherwise start with empty ones, without an error.</summary>
internal static class LostTables
{
    /// <summary>The annotation of a model with the names of the tables that it has given up.</summary>
    public const string RemovedTables = "Loom:RemovedTables";

    /// <summary>Returns a reason for each table with rows that this context class has used, and that its model lacks.</summary>
    public static IEnumerable<string> Refusals(LoomDatabase database, DbContext context, Table[] grown)
    {
        HashSet<string> accounted =
        [
            .. Table.AllOf(context.Model).Select(table => table.Name),
            .. (context.Model[RemovedTables] as string)?.Split('\n') ?? [],
        ];
        foreach (KeyValue shape in database.Store.Range(StoredShape.Query(database.Keys)).KeyValues)
        {
            MapKeys map = new(shape.Key);
            string name = Encoding.UTF8.GetString(map.Name.Span)[(database.Name.Length + 1)..];

            // One class may have a model for each tenant, each with a schema of its own.
            string? schema = name.Contains('.', StringComparison.Ordinal) ? name[..name.LastIndexOf('.')] : null;
            Table[] added = Array.FindAll(grown, table =>
                table.Source.Schema == schema || table.Source.Schema is null || schema is null
            );
            if (
                added.Length > 0
                && !accounted.Contains(name)
                && MapShape.Read(shape.Value.Span)?.Table?.Contexts?.Contains(context.GetType().Name) == true
                && HasRows(database, map)
            )
            {
                yield return Describe(name, schema, added, context.Model.GetDefaultSchema() is not null);
            }
        }
    }

    private static bool HasRows(LoomDatabase database, MapKeys map)
    {
        RangeQuery first = new(map.Records)
        {
            Limit = 1,
            KeysOnly = true,
            SkipsCount = true,
        };
        return database.Store.Range(first).KeyValues.Count > 0;
    }

    private static string Describe(string lost, string? schema, Table[] added, bool hasDefaultSchema)
    {
        string others = string.Join(", ", added.Take(5).Select(one => one.Name));

        // No argument of ToTable takes a table out of the default schema.
        string keep =
            schema is not null ? $"ToTable(\"{lost[(schema.Length + 1)..]}\", \"{schema}\")"
            : hasDefaultSchema ? $"ToTable(\"{lost}\") and without HasDefaultSchema"
            : $"ToTable(\"{lost}\")";
        return $"The model loses the table {lost} and has new tables or columns ({others}). If its data is still needed, keep its mapping, and its name with {keep}. The join table of a many-to-many relationship gets that in UsingEntity. If {lost} is no longer needed, say so with modelBuilder.HasRemovedTables(\"{lost}\").";
    }
}
