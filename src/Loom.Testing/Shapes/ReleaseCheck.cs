using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.Testing.Shapes;

/// <summary>Compares the maps of one release with a file of shapes, by the rules that a host and a first write apply.</summary>
internal sealed class ReleaseCheck(string path, Dictionary<string, SavedMap> production, ShapeCheckOptions options)
{
    private readonly List<string> refusals = [];
    private readonly SortedSet<string> newIndexes = new(StringComparer.Ordinal);
    private readonly SortedSet<string> changedIndexes = new(StringComparer.Ordinal);

    /// <exception cref="LoomException">ShapeMismatch, with all refusals.</exception>
    public ShapeReport Run(ILoomMap[] maps, TableForecast tables)
    {
        string[] names = [.. maps.Select(map => map.Name).Union(tables.Indexes.Keys)];
        refusals.AddRange(tables.Refusals);
        if (refusals.Count == 0 && !Array.Exists(names, production.ContainsKey))
        {
            throw new InvalidOperationException(
                $"Nothing was checked, because {path} has none of the maps of this test. It has [{string.Join(", ", production.Keys)}], and the test has [{string.Join(", ", names)}]. Save the shapes of the right cluster. From a host, the check takes the maps of AddMap. For a keyed store, set ShapeCheckOptions.StoreName."
            );
        }

        foreach (IGrouping<string, ILoomMap> classes in maps.GroupBy(map => map.Name))
        {
            CheckMap(classes, production.GetValueOrDefault(classes.Key));
        }

        foreach (
            (string table, IndexDefinition[] indexes) in tables.Indexes.Where(one => production.ContainsKey(one.Key))
        )
        {
            Array.ForEach(indexes, index => NoteIfNew(table, index, production[table]));
        }

        ShapeReport report = new()
        {
            NewRules = tables.NewRules,
            NewIndexes = [.. newIndexes],
            ChangedIndexes = [.. changedIndexes],
            NewMaps = [.. names.Except(production.Keys)],
            UncheckedMaps = [.. production.Keys.Except(names)],
        };
        if (refusals.Count > 0)
        {
            string lines = string.Concat(refusals.Distinct().Select(refusal => $"- {refusal}\n"));
            throw new LoomException(
                LoomErrorCode.ShapeMismatch,
                $"The cluster of {path} would refuse this release:\n{lines}{report}".TrimEnd()
            );
        }

        return report;
    }

    private bool IsReadOnly(ILoomMap map) => options.IsReadOnly?.Invoke(map) == true;

    /// <summary>Checks the classes of one map. Each must also fit what those before it would add to the shape.</summary>
    private void CheckMap(IEnumerable<ILoomMap> classes, SavedMap? saved)
    {
        MapShape? shape = saved?.Shape;
        foreach (ILoomMap map in classes.OrderBy(IsReadOnly))
        {
            ShapeGuard guard = map.Indexes.Shape;
            bool writes = !IsReadOnly(map);
            string[] refused = shape is null ? [] : RefusalsOf(guard, shape, writes);
            refusals.AddRange(refused);
            if (refused.Length == 0 && writes && guard.IsEnabled)
            {
                shape = guard.Describe().MergeInto(shape) ?? shape;
            }

            if (saved is not null)
            {
                CheckIndexes(map.Indexes, saved);
            }
        }
    }

    private static string[] RefusalsOf(ShapeGuard guard, MapShape shape, bool writes)
    {
        string[] ofReads = [.. guard.RefusalsBy(shape, writes: false).Select(refusal => refusal.Text)];
        if (!writes)
        {
            return ofReads;
        }

        string advice =
            ofReads.Length == 0
                ? " If this application only reads the map, say so in ShapeCheckOptions.IsReadOnly."
                : "";
        return [.. guard.RefusalsBy(shape, writes: true).Select(refusal => refusal.Text + advice)];
    }

    private void NoteIfNew(string map, IndexDefinition index, SavedMap saved)
    {
        if (!saved.Indexes.ContainsKey(index.Id))
        {
            bool replaces = saved.Indexes.Values.Any(old => old.Name == index.Name);
            (replaces ? changedIndexes : newIndexes).Add($"{map}/{index.Name}");
        }
    }

    private void CheckIndexes(MapIndexes map, SavedMap saved)
    {
        bool isVersionNew = saved.Shape?.Versions.Keys.All(version => version < map.Version) == true;
        foreach (IndexLayout index in map.All)
        {
            string name = $"{map.Name}/{index.Name}";
            bool isStored = saved.Indexes.ContainsKey(index.Id);
            NoteIfNew(map.Name, index.Definition, saved);
            if (
                (!isStored || isVersionNew)
                && saved.Shape is { } shape
                && !options.IndexesWithStoredValues.Contains(name)
                && IndexForecast.FindGap(index.Definition.Selector, map.Shape.Describe(), map.Version, shape) is { } gap
            )
            {
                refusals.Add(
                    $"{IndexAdvice.Subject(map, index)} may never serve a query, because {gap}. {IndexAdvice.UpdateFirst} If that is done, or if the old records give the right value as they are, add \"{name}\" to ShapeCheckOptions.IndexesWithStoredValues."
                );
            }
        }

        if (IndexAdvice.TooMany(map, saved.Indexes.Keys) is { } tooMany)
        {
            refusals.Add(tooMany);
        }
    }
}
