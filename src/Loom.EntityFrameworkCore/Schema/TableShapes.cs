using System.Text;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Describes a table as the shape of a map, and adds that to the stored shape (rule X8).</summary>
/// <remarks>The stored shape is the union of all models that have used the table. So a rollback finds its columns.</remarks>
internal static class TableShapes
{
    public const int Version = 1;

    /// <summary>The form of a path such as <c>Discriminator=Cat</c>, which names a class of a hierarchy.</summary>
    public const string Subclass = "class";

    /// <summary>The path whose form says how a hierarchy is mapped to tables, such as <c>TPH</c>.</summary>
    public const string Strategy = "$hierarchy";

    public static MapShape Describe(Table table, string context)
    {
        TypeShape row = new([ShapeForms.Object])
        {
            Members =
            [
                .. table.Columns.Select(column => new MemberShape(column.Name)
                {
                    Type = column.Ordinal + 1,
                    Default = Encoding.UTF8.GetString(column.JsonOf(column.Missing)),
                }),
            ],
        };
        ValueShape key = new(
            ValueShape.KeyText,
            [new([string.Join(", ", table.Key.Columns.Select(column => column.Form))]) { Members = [] }]
        );
        ValueShape rows = new(
            ValueShape.Json,
            [row, .. table.Columns.Select(column => new TypeShape([FormOf(column)]))]
        );
        return new(key, new() { [Version] = rows })
        {
            WrittenVersion = Version,
            Table = new(NamesOf(table.Key.Columns))
            {
                References =
                [
                    .. table.Parents.Select(one => new ReferenceShape(
                        one.Name,
                        NamesOf(one.Columns),
                        one.Parent.Name,
                        NamesOf(one.ParentIndex.Columns)
                    )),
                ],
                Checked = [.. RowRule.AllOf(table).Select(rule => rule.Name)],
                Paths = table
                    .Columns.SelectMany(PathsOf)
                    .Concat(StrategyOf(table))
                    .DistinctBy(path => path.Key)
                    .ToDictionary(),
                Contexts = [context],
            },
        };
    }

    /// <summary>Returns the shape that the table has once this model has used it too, or null if that is the stored one.</summary>
    public static MapShape? Merge(MapShape own, MapShape? stored)
    {
        TableShape? before = stored?.Table;

        // A model in which a column is optional may store nulls, so a later one that requires it must check the rows again.
        IEnumerable<string> relaxed = own.Versions[Version]
            .Types[0]
            .Members!.Select(column => column.Name + TableShape.IsRequired)
            .Except(own.Table!.Checked!);
        TableShape united = own.Table! with
        {
            References =
            [
                .. (before?.References ?? []).UnionBy(own.Table.References!, one =>
                    (string.Join('\0', one.Columns), one.Parent)
                ),
            ],
            Checked = [.. (before?.Checked ?? []).Union(own.Table.Checked!).Except(relaxed)],
            Paths = (before?.Paths ?? []).UnionBy(own.Table.Paths!, path => path.Key).ToDictionary(),
            Contexts = [.. (before?.Contexts ?? []).Union(own.Table.Contexts!)],
        };
        bool hasNews =
            !united.Checked.SequenceEqual(before?.Checked ?? [])
            || united.Paths.Count != before?.Paths?.Count
            || united.Contexts.Length != before.Contexts?.Length;
        return (own.MergeInto(stored) ?? (hasNews ? stored : null)) is { } next ? next with { Table = united } : null;
    }

    public static string[] NamesOf(TableColumn[] columns) => Array.ConvertAll(columns, column => column.Name);

    public static string FormOf(TableColumn column) =>
        column.IsJson
            ? ShapeForms.Any
            : ShapeForms.OfValue(column.Type) + (column.IsNullable && column.Type.IsValueType ? "?" : "");

    private static IEnumerable<KeyValuePair<string, string>> StrategyOf(Table table) =>
        from entity in table.Source.EntityTypeMappings.Select(one => one.TypeBase).OfType<IEntityType>()
        where entity.GetRootType().GetDirectlyDerivedTypes().Any()
        select KeyValuePair.Create(
            Strategy,
            entity.GetMappingStrategy() ?? RelationalAnnotationNames.TphMappingStrategy
        );

    private static IEnumerable<KeyValuePair<string, string>> PathsOf(TableColumn column) =>
        column switch
        {
            { HierarchyOfDiscriminator: { } root } => from type in root.GetConcreteDerivedTypesInclusive()
            let value = Values.ToStored(column.Source.StoreTypeMapping, type.GetDiscriminatorValue())
            select KeyValuePair.Create(FormattableString.Invariant($"{column.Name}={value}"), Subclass),
            { IsJson: false } => [],
            { Source.StoreTypeMapping.ElementTypeMapping: null } => PathsOf(column.Name, column.Source.JsonElement),
            _ => PathsOf(column.Name, column.Source.StoreTypeMapping),
        };

    private static IEnumerable<KeyValuePair<string, string>> PathsOf(string path, IRelationalJsonElement? element) =>
        element switch
        {
            IRelationalJsonObject owner => owner.Properties.SelectMany(one =>
                PathsOf($"{path}.{one.PropertyName}", one)
            ),
            IRelationalJsonArray { StoreTypeMapping.ElementTypeMapping: null }
            or IRelationalJsonArray { StoreTypeMapping: null } => PathsOf(
                $"{path}[]",
                ((IRelationalJsonArray)element).ElementType
            ),
            { StoreTypeMapping: { } mapping } => PathsOf(path, mapping),
            _ => [],
        };

    private static IEnumerable<KeyValuePair<string, string>> PathsOf(string path, RelationalTypeMapping mapping) =>
        mapping.ElementTypeMapping is RelationalTypeMapping element
            ? PathsOf($"{path}[]", element)
            : [new(path, ShapeForms.OfValue(Values.StoredTypeOf(mapping)))];
}
