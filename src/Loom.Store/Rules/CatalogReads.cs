using System.Text;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Answers a read of the catalog (<see cref="RangeSource.Catalog"/>).</summary>
internal static class CatalogReads
{
    /// <summary>The charge for writing a byte of a definition as JSON. A full catalog takes half the budget of a read.</summary>
    private const long WorkPerByte = 16;

    /// <summary>Lists the present indexes of the maps whose records all lie in a range. Each key is the name of a map.</summary>
    public static RangeResult Run(KeyRange range, IReadState state)
    {
        bool isOneMap =
            MapKeys.PartOf(range.Start.Span, out int nameLength) == MapPart.Record
            && range == new MapKeys(range.Start[..nameLength]).Records;
        List<KeyValue> pairs = [];
        foreach (CatalogIndex index in isOneMap ? state.Catalog.Of(range.Start[..nameLength]) : state.Catalog.All)
        {
            state.Meter?.Charge(WorkMeter.SeekBytes + (2 * index.Map.Name.Length));
            if (!index.IsDropped && range.Covers(index.Map.Records))
            {
                state.Meter?.Charge(WorkPerByte * index.Bytes);
                byte[] json = Describe(index, state).Write();
                state.Hold(ResponseBound.PairBytes + index.Map.Name.Length + json.Length);
                pairs.Add(new(index.Map.Name, json, default, default, 0, LeaseId.None));
            }
        }

        return new()
        {
            Revision = new Revision(state.Revision),
            KeyValues = pairs,
            TotalCount = pairs.Count,
        };
    }

    private static StoredIndex Describe(CatalogIndex index, IReadState state) =>
        new(index.Id, index.Definition)
        {
            BuiltAt = index.BuiltAt,
            UsedAt = index.UsedAt,
            VerifiedVersion = index.VerifiedVersion,
            Problem = index.Problem.Length == 0 ? null : Encoding.UTF8.GetString(index.Problem),
            Duplicates = index.Entries!.Duplicates,
            UnknownRecords = index.Entries.Count(MapKeys.UnknownValue.Span, state.Revision),
        };
}
