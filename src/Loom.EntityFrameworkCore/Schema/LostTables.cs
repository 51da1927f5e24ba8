using System.IO.Enumeration;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Finds the tables that a context may have renamed. It would otherwise start with empty ones, without an error.</summary>
/// <inheritdoc cref="ModelChange" path="/param"/>
internal sealed class LostTables(
    IModel model,
    string context,
    IReadOnlyDictionary<string, MapShape> shapes,
    Func<string, bool> hasRows
)
{
    /// <summary>The annotation of a model with the names of the tables that it has given up.</summary>
    public const string RemovedTables = "Loom:RemovedTables";

    /// <summary>The annotation of a model with patterns for the tables of other tenants and contexts.</summary>
    public const string UnrelatedTables = "Loom:UnrelatedTables";

    /// <summary>Returns the names of the tables that a model has given up.</summary>
    public static string[] RemovedFrom(IModel model) =>
        [.. ((model[RemovedTables] as string)?.Split('\n') ?? []).Except(Table.AllOf(model).Select(one => one.Name))];

    /// <summary>Returns a reason for each table with rows that the model lacks, and may have replaced.</summary>
    /// <param name="newTables">The tables of the model that are not stored yet.</param>
    /// <param name="grown">Those, and the tables that gain a column.</param>
    public IEnumerable<string> Refusals(Table[] newTables, Table[] grown)
    {
        HashSet<string> accounted = [.. Table.AllOf(model).Select(table => table.Name), .. RemovedFrom(model)];
        string[] unrelated = (model[UnrelatedTables] as string)?.Split('\n') ?? [];
        bool isNewContext = !shapes.Values.Any(IsOfContext);
        foreach ((string name, MapShape shape) in shapes.Where(one => grown.Length > 0 && !accounted.Contains(one.Key)))
        {
            string? schema = name.Contains('.', StringComparison.Ordinal) ? name[..name.LastIndexOf('.')] : null;
            Table[] added = Array.FindAll(grown, table =>
                table.Source.Schema == schema || table.Source.Schema is null || schema is null
            );
            if (IsOfContext(shape) && added.Length > 0)
            {
                if (hasRows(name))
                {
                    yield return $"The model loses the table {name} and has new tables or columns ({string.Join(", ", added.Take(5).Select(one => one.Name))}). If its data is still needed, keep its mapping, and its name with {Keep(name, schema)}. The join table of a many-to-many relationship gets that in UsingEntity. If {name} is no longer needed, or an earlier release has removed it, say so with modelBuilder.HasRemovedTables(\"{name}\").";
                }
            }
            else if (
                (IsOfContext(shape) || (isNewContext && MayContinue(shape.Table!.Contexts ?? [], accounted, newTables)))
                && !unrelated.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, name, ignoreCase: false))
                && Array.Find(newTables, table => Resembles(table, name, shape)) is { } twin
                && hasRows(name)
            )
            {
                // One class may have a model for each tenant, and two contexts may have tables that look the same.
                string other = IsOfContext(shape)
                    ? "If the context has a schema for each tenant, say so with modelBuilder.HasUnrelatedTables(\"*\")."
                    : $"If {name} belongs to another context, say so with modelBuilder.HasUnrelatedTables(\"{name}\").";
                yield return $"The new table {twin.Name} would start empty, and looks like the stored table {name} of {string.Join(", ", shape.Table!.Contexts ?? [])}. If it is that table, keep its name with {Keep(name, schema)}. {other}";
            }
        }
    }

    /// <summary>Returns whether a table has the name of a stored one in another schema, or nearly all of its columns.</summary>
    private static bool Resembles(Table table, string name, MapShape shape)
    {
        MemberShape[] columns = TableChange.MembersOf(shape);
        int shared = columns.Count(one => table.Find(one.Name) is not null);
        return name[(name.LastIndexOf('.') + 1)..] == table.Source.Name
            || (shared >= 2 && 4 * shared >= 3 * columns.Length && 2 * shared >= table.Columns.Length);
    }

    /// <summary>Returns whether the model has most of the filled tables of some contexts. One table alone may look alike by chance.</summary>
    private bool MayContinue(string[] contexts, HashSet<string> accounted, Table[] newTables)
    {
        KeyValuePair<string, MapShape>[] theirs =
        [
            .. shapes.Where(one => one.Value.Table!.Contexts?.Intersect(contexts).Any() == true && hasRows(one.Key)),
        ];
        return 2
                * theirs.Count(one =>
                    accounted.Contains(one.Key) || newTables.Any(table => Resembles(table, one.Key, one.Value))
                )
            > theirs.Length;
    }

    private bool IsOfContext(MapShape shape) => shape.Table!.Contexts?.Contains(context) == true;

    /// <summary>No argument of ToTable takes a table out of the default schema.</summary>
    private string Keep(string lost, string? schema) =>
        schema is not null ? $"ToTable(\"{lost[(schema.Length + 1)..]}\", \"{schema}\")"
        : model.GetDefaultSchema() is not null ? $"ToTable(\"{lost}\") and without HasDefaultSchema"
        : $"ToTable(\"{lost}\")";
}
