using System.Runtime.CompilerServices;
using System.Text;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Writes;

/// <summary>The shapes of all tables of a database, as this process has last read them. Safe from any thread.</summary>
/// <remarks>
/// A change of a shape has no revision. So its author then writes the table's mark again, on which each commit has a
/// condition. A writer that finds a mark which is newer than these shapes reads them again (rule X11).
/// </remarks>
internal sealed class StoredTables
{
    private static readonly ConditionalWeakTable<LoomDatabase, StoredTables> Latest = [];

    private readonly ConditionalWeakTable<Table, OtherRules> rules = [];
    private readonly long revision;
    private readonly Dictionary<string, MapShape> shapes;
    private readonly Lazy<Dictionary<string, Table>> tables;

    private StoredTables(LoomDatabase database)
    {
        // The revision comes first, so the shapes are at least as new.
        revision = database.LocalRevision.Number;
        shapes = ReadShapes(database);
        tables = new(
            () =>
                ShapeTables.Build(shapes, table =>
                    StoredIndex.ReadAll(database.Store.Range(StoredIndex.Query(database.MapOf(table).Records)))
                ),
            LazyThreadSafetyMode.PublicationOnly
        );
    }

    /// <summary>Returns shapes that have all changes from before a revision of the local replica.</summary>
    public static StoredTables AsOf(LoomDatabase database, long revision)
    {
        if (!Latest.TryGetValue(database, out StoredTables? known) || known.revision < revision)
        {
            known = new(database);
            Latest.AddOrUpdate(database, known);
        }

        return known;
    }

    /// <summary>Reads the shapes of the local replica, by the names of their tables.</summary>
    public static Dictionary<string, MapShape> ReadShapes(LoomDatabase database) =>
        (
            from pair in database.Store.Range(StoredShape.Query(database.Keys)).KeyValues
            let shape = MapShape.Read(pair.Value.Span)
            where shape?.Table is not null
            select (Encoding.UTF8.GetString(pair.Key.Span)[(database.Name.Length + 1)..], shape)
        ).ToDictionary();

    /// <summary>Makes all servers read the shapes again before their next write of these tables.</summary>
    public static Task AnnounceAsync(LoomDatabase database, IEnumerable<string> tables, CancellationToken ct) =>
        Task.WhenAll(
            from table in tables.Distinct()
            let mark = new MapKeys($"{database.Name}/{table}").Table
            select database.Store.TransactAsync(
                new([LowLevel.Conditions.Exists(mark)], [new PutOperation(mark, default)], []),
                null,
                ct
            )
        );

    /// <summary>Returns the rules of a table that its model lacks.</summary>
    public OtherRules RulesBeyond(Table table) =>
        rules.TryGetValue(table, out OtherRules? known) ? known : rules.GetValue(table, Compare);

    private OtherRules Compare(Table own)
    {
        if (shapes.GetValueOrDefault(own.Name)?.Table is not { } shape)
        {
            return OtherRules.None;
        }

        // Most models have all rules, and then nothing is built from the shapes.
        HashSet<string> kept = [.. RowRule.AllOf(own).Select(rule => rule.Name)];
        HashSet<(string, string)> children = [.. own.Children.Select(one => (one.Child.Name, one.Rule))];
        string[] added = [.. (shape.Added ?? []).Except(kept).Where(name => RowRule.IsForWriters(name, shape))];
        BackfillShape[] backfills = [.. (shape.Backfills ?? []).Where(one => own.Find(one.Column)?.Backfill is null)];
        bool lacksKeys = shapes.Any(child =>
            (child.Value.Table!.References ?? []).Any(key =>
                Reference.RuleOf(key.Columns, key.Parent) is var rule
                && (
                    (child.Key == own.Name && !kept.Contains(rule))
                    || (key.Parent == own.Name && !children.Contains((child.Key, rule)))
                )
            )
        );
        UnknownParts[] parts = UnknownParts.AllOf(own, shape.Paths?.Keys.ToArray() ?? []);
        if (added.Length + backfills.Length + parts.Length == 0 && !lacksKeys)
        {
            return OtherRules.None;
        }

        Table stored = tables.Value[own.Name];
        return new(
            stored,
            Table.AllOf(own.Source.Model.Model).ToDictionary(one => one.Name),
            added,
            backfills,
            Array.FindAll(stored.Parents, one => !kept.Contains(one.Rule)),
            Array.FindAll(stored.Children, one => !children.Contains((one.Child.Name, one.Rule)))
        )
        {
            Parts = parts,
        };
    }
}
