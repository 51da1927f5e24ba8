using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>Pairs the tables and columns of two models, and warns of those that have no partner.</summary>
/// <remarks>
/// It goes by entity types and properties, because a schema or a naming convention may change the names in one model.
/// Names decide only where the classes differ.
/// </remarks>
internal sealed class ModelMatch(CopyEnd source, CopyEnd target, List<string> warnings)
{
    private readonly ITable[] targets = TablesOf(target);
    private readonly HashSet<string> targetMembers = [.. TablesOf(target).SelectMany(MembersOf)];

    public List<TableCopy> Pair()
    {
        List<TableCopy> pairs = [];
        ITable[] sources = [.. source.Context.Model.GetRelationalModel().Tables];
        Dictionary<ITable, ITable?> byType = sources.ToDictionary(table => table, FindByType);
        List<ITable> free = [.. targets.Except(byType.Values).OfType<ITable>()];
        foreach (ITable origin in sources)
        {
            ITable? to = byType[origin]
                ?? free.Where(one => one.Name == origin.Name).MaxBy(one => one.Schema == origin.Schema ? 1 : 0);
            if (to is null)
            {
                RequireAbsent(MembersOf(origin), origin.SchemaQualifiedName);
                warnings.Add(
                    $"The table {origin.SchemaQualifiedName} was not copied, because the target's model lacks it, or it has no key."
                );
            }
            else
            {
                free.Remove(to);
                pairs.Add(Pair(origin, to));
            }
        }

        warnings.AddRange(
            free.Select(one =>
                $"The target's table {one.SchemaQualifiedName} got no rows, because the source's model lacks it."
            )
        );
        return pairs.Count > 0
            ? pairs
            : throw LoomCopyException.Refused(
                "The models of the source and the target have no table in common",
                "Give two contexts of the same class"
            );
    }

    private static ITable[] TablesOf(CopyEnd end) =>
        [.. end.Context.Model.GetRelationalModel().Tables.Where(table => table.PrimaryKey is not null)];

    /// <summary>Returns the type whose rows a table holds, apart from its subclasses and the types that share those rows.</summary>
    private static IEntityType? OwnerOf(ITable table)
    {
        IEntityType[] types = [.. table.EntityTypeMappings.Select(one => one.TypeBase).OfType<IEntityType>()];
        return types
            .Where(type =>
                !type.IsMappedToJson() && !types.Contains(type.BaseType) && !table.GetRowInternalForeignKeys(type).Any()
            )
            .MinBy(type => type.Name, StringComparer.Ordinal);
    }

    private static bool IsDocument(IColumn column) => column.PropertyMappings.Count == 0;

    private static IEnumerable<string> MembersOf(ITable table) => table.Columns.SelectMany(MembersOf);

    /// <summary>Returns the names of the properties that a column stores. A document stores many.</summary>
    private static IEnumerable<string> MembersOf(IColumn column) =>
        (
            IsDocument(column) && column.JsonElement is { } document
                ? PropertiesOf(document)
                : column.PropertyMappings.Select(one => one.Property)
        ).Select(property => $"{property.DeclaringType.Name}.{property.Name}");

    private static IEnumerable<IPropertyBase> PropertiesOf(IRelationalJsonElement element) =>
        element
            .PropertyMappings.Select(one => one.Property)
            .Concat(
                element switch
                {
                    IRelationalJsonObject parent => parent.Properties.SelectMany(PropertiesOf),
                    IRelationalJsonArray array => PropertiesOf(array.ElementType),
                    _ => [],
                }
            );

    private static LoomCopyException MappedDifferently(string name) =>
        LoomCopyException.Refused(
            $"The two models map {name} differently",
            "Give both the same keys, inheritance strategy, owned types, table splitting and ToJson"
        );

    /// <summary>Entity splitting gives one type several tables.</summary>
    private ITable? FindByType(ITable origin) =>
        targets
            .Where(one =>
                OwnerOf(one)?.Name == OwnerOf(origin)?.Name && MembersOf(one).Intersect(MembersOf(origin)).Any()
            )
            .MaxBy(one => MembersOf(one).Intersect(MembersOf(origin)).Count());

    private TableCopy Pair(ITable origin, ITable to)
    {
        if (
            OwnerOf(origin)?.GetMappingStrategy() is { } strategy
            && strategy != (OwnerOf(to)?.GetMappingStrategy() ?? strategy)
        )
        {
            throw MappedDifferently(origin.SchemaQualifiedName);
        }

        Dictionary<IColumn, IColumn?> byMember = origin.Columns.ToDictionary(
            column => column,
            column => to.Columns.FirstOrDefault(one => MembersOf(one).Intersect(MembersOf(column)).Any())
        );
        Dictionary<IColumn, IColumn> origins = [];
        foreach (IColumn column in origin.Columns)
        {
            string name = $"{origin.SchemaQualifiedName}.{column.Name}";
            IColumn? twin = byMember[column]
                ?? (to.FindColumn(column.Name) is { } named && !byMember.ContainsValue(named) ? named : null);
            if (twin is null)
            {
                RequireAbsent(MembersOf(column), name);
                warnings.Add($"The column {name} was not copied, because the target's model lacks it.");
            }
            else if (!origins.TryAdd(twin, column) || IsDocument(column) != IsDocument(twin))
            {
                throw MappedDifferently(name);
            }
            else if (target.Computes(twin) && !twin.IsRowVersion && !source.Computes(column))
            {
                warnings.Add($"The column {name} was not copied, because the target computes it.");
            }
        }

        warnings.AddRange(
            from column in to.Columns
            where !origins.ContainsKey(column) && !target.Computes(column)
            select $"The target's column {to.SchemaQualifiedName}.{column.Name} has its default or its backfill, because the source's model lacks it."
        );
        return to.PrimaryKey!.Columns.All(origins.ContainsKey)
            ? new([
                .. to
                    .PrimaryKey.Columns.Union(origins.Keys.Where(one => !target.Computes(one)))
                    .Select(one => new ColumnCopy(origins[one], one, target)),
            ])
            : throw MappedDifferently($"the key of {origin.SchemaQualifiedName}");
    }

    /// <summary>A property that the target stores in another place would lose its values.</summary>
    private void RequireAbsent(IEnumerable<string> members, string name)
    {
        if (targetMembers.Overlaps(members))
        {
            throw MappedDifferently(name);
        }
    }
}
