using System.Buffers;
using Loom.Core.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;

namespace Loom.Store.Maintenance;

/// <summary>
/// Computes the values of the next records of a build ahead of its steps. It reads them in the order of the disk, because
/// the order of random keys would cost a system call for each.
/// </summary>
/// <remarks>
/// A version never changes, so its line (<see cref="FillLines"/>) stays right whatever is written meanwhile. The scan only
/// saves time: a step reads each record itself that the scan lacks. One thread uses it at a time.
/// </remarks>
internal sealed class BuildScan
{
    /// <summary>The memory that is expected for a record, until a scan has measured that.</summary>
    private const int UsualRecordBytes = 112;

    /// <summary>The memory of a record's position, and of the place of its line.</summary>
    private const int PlaceBytes = 52;

    /// <summary>The max size of the records of one scan. The steps of other indexes wait while it runs.</summary>
    private const long MaxReadBytes = 256 << 20;

    private const int SliceRecords = 2048;
    private const long SliceWork = 16 << 20;

    private readonly BuildValues values;
    private readonly long maxBytes;
    private readonly RecordKey[] places;
    private readonly Dictionary<RecordKey, Range> found;
    private readonly ArrayBufferWriter<byte> lines = new();
    private readonly byte[] buffer = new byte[16 << 10];

    /// <summary>Chooses the records, from the first that the build has not reached.</summary>
    /// <param name="index">The index.</param>
    /// <param name="state">The present state.</param>
    /// <param name="maxBytes">About the memory that the scan may hold.</param>
    /// <param name="before">The previous scan of the index, or null.</param>
    public BuildScan(CatalogIndex index, in ReadView state, long maxBytes, BuildScan? before = null)
    {
        this.maxBytes = maxBytes;
        values = new(index);
        long recordBytes = before is { found.Count: > 0 and int count }
            ? PlaceBytes + (before.lines.WrittenCount * 9L / 8 / count)
            : UsualRecordBytes;
        OlderPage page = new(index, new((int)Math.Max(1, maxBytes / recordBytes), MaxReadBytes));
        state.Visit(index.Unbuilt, 0, ref page);
        Records = page.Keys.Within(index.Unbuilt);
        places = [.. page.Places];
        found = new(places.Length);
        DiskOrder.Sort(places);
    }

    /// <summary>The keys that the scan covers.</summary>
    public KeyRange Records { get; }

    /// <summary>The memory that the scan holds.</summary>
    public long Bytes => ((long)PlaceBytes * places.Length) + lines.WrittenCount;

    public bool IsDone => found.Count == places.Length || Bytes >= maxBytes;

    /// <summary>Appends the line of a record, with the unknown value if the index cannot read it.</summary>
    public static void WriteLine(IBufferWriter<byte> to, RecordKey at, List<TailValue>? computed) =>
        FillLines.Write(to, at, computed ?? [new(0, MapKeys.UnknownValue)]);

    /// <summary>Reads the next records for a few milliseconds, and returns <see cref="IsDone"/>. It may be repeated after an exception.</summary>
    public bool ReadSlice(in ReadView state)
    {
        int first = found.Count;
        long work = 0;
        try
        {
            _ = state.ReadEach(places.AsSpan(first, Math.Min(SliceRecords, places.Length - first)), buffer, Take);
        }
        catch (Exception error) when (error is RecordGoneException or LoomException { Code: LoomErrorCode.Corruption })
        {
            // The record gets no line. A step that still needs it meets the same error, and reports it.
            found.Add(places[found.Count], default);
        }

        return IsDone;

        bool Take(int number, ReadOnlyMemory<byte> record)
        {
            RecordKey at = places[first + number];
            int start = lines.WrittenCount;
            WriteLine(lines, at, values.TryCompute(RecordCodec.Read(at, record)));
            found.Add(at, start..lines.WrittenCount);
            work += values.LastWork;
            return work < SliceWork && !IsDone;
        }
    }

    /// <summary>Returns the line of a version, or no bytes if the scan has not read it.</summary>
    public ReadOnlySpan<byte> LineOf(RecordKey at) => lines.WrittenSpan[found.GetValueOrDefault(at)];
}
