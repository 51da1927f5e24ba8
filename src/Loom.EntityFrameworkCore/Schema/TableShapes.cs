using System.Text;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Describes a table as the shape of a map (rule X8).</summary>
internal static class TableShapes
{
    public const int Version = ShapeTables.Version;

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
                    )
                    {
                        OnDelete = one.OnDelete is ReferentialAction.NoAction or ReferentialAction.Restrict
                            ? null
                            : one.OnDelete.ToString(),
                    }),
                ],
                Checked = [.. RowRule.AllOf(table).Select(rule => rule.Name)],
                Paths = table
                    .Columns.SelectMany(PathsOf)
                    .Concat(StrategyOf(table))
                    .DistinctBy(path => path.Key)
                    .ToDictionary(),
                Contexts = [context],
                Backfills =
                    table.UnfilledRows.Count == 0
                        ? null
                        : [.. table.UnfilledRows.Keys.Select(one => BackfillOf(one, table))],
            },
        };
    }

    /// <summary>Returns the stored backfills that a model lacks, and has not ended by having their column without them.</summary>
    /// <remarks>A model in which a required column is optional may be the release from before its backfill.</remarks>
    public static IEnumerable<BackfillShape> KeptBackfills(Table table, TableShape stored) =>
        (stored.Backfills ?? []).Where(one =>
            table.Find(one.Column) is { } column
                ? column is { Backfill: null, IsNullable: true } && one.IsRequired
                : !table.RemovedColumns.Contains(one.Column)
        );

    public static string[] NamesOf(TableColumn[] columns) => Array.ConvertAll(columns, column => column.Name);

    public static string FormOf(TableColumn column) =>
        column.IsJson
            ? ShapeForms.Any
            : ShapeForms.OfValue(column.Type) + (column.IsNullable && column.Type.IsValueType ? "?" : "");

    /// <summary>A complex or owned property stands for all of its columns.</summary>
    private static BackfillShape BackfillOf(TableColumn column, Table table)
    {
        IEnumerable<string> sources =
            from source in table.Columns
            where
                source != column
                && column.Backfill!.Any(name =>
                    source.Source.PropertyMappings.Count == 0
                        ? source.Name == name
                        : source.Source.PropertyMappings.Any(one => RootOf(one.Property) == name)
                )
            select source.Name;
        return new(column.Name, [.. sources], IsRequired: !column.IsNullable);

        static string? RootOf(IPropertyBase property) =>
            property.DeclaringType switch
            {
                IComplexType complex => RootOf(complex.ComplexProperty),
                IEntityType owned when owned.FindOwnership()?.PrincipalToDependent is { } navigation => RootOf(
                    navigation
                ),
                _ => property.Name,
            };
    }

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
