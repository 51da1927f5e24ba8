using System.Text;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Answers a read of the catalog (<see cref="RangeSource.Catalog"/> and <see cref="RangeSource.Shapes"/>).</summary>
internal static class CatalogReads
{
    /// <summary>The charge for writing a byte of a definition as JSON.</summary>
    private const long WorkPerByte = 16;

    /// <summary>Lists the present indexes of the maps whose records all lie in a range. Each key is the name of a map.</summary>
    public static RangeResult Indexes(KeyRange range, IReadState state)
    {
        List<KeyValue> pairs = [];
        foreach (CatalogIndex index in OnlyMapOf(range) is { } map ? state.Catalog.Of(map.Name) : state.Catalog.All)
        {
            state.Meter?.Charge(WorkMeter.SeekBytes + (2 * index.Map.Name.Length));
            if (!index.IsDropped && range.Covers(index.Map.Records))
            {
                state.Meter?.Charge(WorkPerByte * (index.Json.Length + index.Problem.Length));
                byte[] json = Describe(index, state).Write();
                state.Hold(ResponseBound.PairBytes + index.Map.Name.Length + json.Length);
                pairs.Add(new(index.Map.Name, json, default, default, 0, LeaseId.None));
            }
        }

        return ResultOf(pairs, state);
    }

    /// <summary>Lists the shapes of the maps whose records all lie in a range. Each key is the name of a map.</summary>
    public static RangeResult Shapes(KeyRange range, IReadState state)
    {
        List<KeyValue> pairs = [];
        CatalogShape[] shapes = OnlyMapOf(range) is { } map
            ? [state.Catalog.ShapeOf(map.Name)]
            : state.Catalog.AllShapes;
        foreach ((ReadOnlyMemory<byte> name, byte[] shape, _) in shapes)
        {
            state.Meter?.Charge(WorkMeter.SeekBytes + (2 * name.Length));
            if (shape.Length > 0 && range.Covers(new MapKeys(name).Records))
            {
                state.Meter?.Charge(shape.Length);
                state.Hold(ResponseBound.PairBytes + name.Length + shape.Length);
                pairs.Add(new(name, shape, default, default, 0, LeaseId.None));
            }
        }

        return ResultOf(pairs, state);
    }

    /// <summary>Returns the map whose records are exactly this range, or null.</summary>
    private static MapKeys? OnlyMapOf(KeyRange range) =>
        MapKeys.PartOf(range.Start.Span, out int nameLength) == MapPart.Record
        && new MapKeys(range.Start[..nameLength]) is var map
        && range == map.Records
            ? map
            : null;

    private static RangeResult ResultOf(List<KeyValue> pairs, IReadState state) =>
        new()
        {
            Revision = new Revision(state.Revision),
            KeyValues = pairs,
            TotalCount = pairs.Count,
        };

    private static StoredIndex Describe(CatalogIndex index, IReadState state) =>
        new(index.Id, index.Definition)
        {
            BuiltAt = index.BuiltAt,
            UsedAt = index.UsedAt,
            VerifiedVersion = index.VerifiedVersion,
            Problem = index.Problem.Length == 0 ? null : Encoding.UTF8.GetString(index.Problem),
            Duplicates = index.Entries!.Duplicates,

            // The catalog may be newer than the view's revision. A built index must not seem to have fewer than its build found.
            UnknownRecords = index.Entries.Count(MapKeys.UnknownValue.Span, Math.Max(state.Revision, index.BuiltAt)),
        };
}
