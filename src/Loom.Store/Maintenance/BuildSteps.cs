using System.Buffers;
using Loom.Core.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;

namespace Loom.Store.Maintenance;

/// <summary>Makes the next step of a build. Other writes wait while it is applied, so it takes only a few milliseconds.</summary>
internal static class BuildSteps
{
    /// <summary>The max number of records in a step, and about that of its entries.</summary>
    public const int MaxRecords = 1024;

    /// <summary>The size of a step's records, if apply reads them, and otherwise of their values.</summary>
    private const int MaxBytes = 256 << 10;

    /// <summary>The size of the records that the leader reads for one step.</summary>
    private const int MaxReadBytes = 4 << 20;

    /// <summary>The work of the selector after which the leader reads no further record for a step.</summary>
    private const long MaxWork = 16 << 20;

    /// <summary>Returns whether a step of this many records may not reach the end of the build.</summary>
    public static bool MayLeaveRecords(CatalogIndex index, in ReadView state, int records) =>
        PageOf(index, state, records).Next is not null;

    /// <summary>Returns a step whose records each member reads, for a cluster below feature level 3.</summary>
    public static IndexOperation WithoutValues(CatalogIndex index, in ReadView state, int records) =>
        new(IndexAction.Build, index.Map.Name, index.IdBytes)
        {
            Records = PageOf(index, state, records).Within(index.Unbuilt),
        };

    /// <summary>Returns a step that has the values of its records.</summary>
    /// <param name="index">The index.</param>
    /// <param name="state">The present state.</param>
    /// <param name="records">The max number of records.</param>
    /// <param name="scan">Has the values of some records, or is null. The others are read.</param>
    /// <exception cref="LoomException">Corruption: a record is damaged.</exception>
    /// <exception cref="RecordGoneException">A compaction has overtaken <paramref name="state"/>.</exception>
    public static IndexOperation WithValues(CatalogIndex index, in ReadView state, int records, BuildScan? scan)
    {
        OlderPage page = new(index, new(records, MaxReadBytes));
        state.Visit(index.Unbuilt, 0, ref page);
        ArrayBufferWriter<byte> lines = new();
        int count = WriteLines(lines, page.Places, new(index), state, scan);
        if (count < page.Places.Count)
        {
            page = new(index, new(records, MaxReadBytes)) { MaxPlaces = count };
            state.Visit(index.Unbuilt, 0, ref page);
        }

        return new(IndexAction.Fill, index.Map.Name, index.IdBytes)
        {
            Records = page.Keys.Within(index.Unbuilt),
            Text = lines.WrittenMemory,
        };
    }

    /// <summary>Writes the lines of the first records until the step is full, and returns their number.</summary>
    private static int WriteLines(
        ArrayBufferWriter<byte> lines,
        List<RecordKey> places,
        BuildValues values,
        in ReadView state,
        BuildScan? scan
    )
    {
        List<KeyValue> read = [];
        int count = 0;
        long work = 0;
        for (
            int entries = 0;
            count < places.Count && entries < MaxRecords && lines.WrittenCount < MaxBytes && work < MaxWork;
            count++
        )
        {
            int start = lines.WrittenCount;
            if (scan is not null)
            {
                lines.Write(scan.LineOf(places[count]));
            }

            if (lines.WrittenCount == start)
            {
                read.Clear();
                state.Read([places[count]], read);
                BuildScan.WriteLine(lines, places[count], values.TryCompute(read[0]));
                work += values.LastWork;
            }

            entries += FillLines.CountIn(lines.WrittenSpan[start..]);
        }

        return count;
    }

    // Apply takes several times as long for a record that it must read.
    private static KeyPage PageOf(CatalogIndex index, in ReadView state, int records)
    {
        KeyPage page = new(Math.Max(1, records / 4), MaxBytes);
        state.Visit(index.Unbuilt, 0, ref page);
        return page;
    }
}
