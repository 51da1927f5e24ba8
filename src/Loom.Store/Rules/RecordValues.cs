using System.Text;
using System.Text.Json;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>The values that a record which is being put has in one index (rule X6).</summary>
/// <param name="Packed">The values, as <see cref="PackedParts"/>.</param>
/// <param name="HasOnlyDefaults">Whether the record lacks the indexed members, so that the values are their defaults.</param>
internal readonly record struct RecordValues(ReadOnlyMemory<byte> Packed, bool HasOnlyDefaults)
{
    /// <summary>Evaluates the selectors of a map on a record. Returns the code of a refusal, or 0.</summary>
    /// <param name="indexes">The map's indexes.</param>
    /// <param name="id">The record's id.</param>
    /// <param name="stored">The record's new value.</param>
    /// <param name="meter">Is charged for the work.</param>
    /// <param name="results">Gets the values in each index.</param>
    public static LoomErrorCode Compute(
        IndexState[] indexes,
        ReadOnlySpan<byte> id,
        ReadOnlyMemory<byte> stored,
        WorkMeter meter,
        Span<RecordValues> results
    )
    {
        // The parser keeps a row for each value, and each value but the first follows one of these characters.
        meter.Charge(stored.Length + ((long)WorkMeter.VisitBytes * stored.Span.CountAny(",[{"u8)));
        string idText = Encoding.UTF8.GetString(id);
        long bytes = 0;
        try
        {
            using JsonDocument json = SelectorRun.Parse(stored);
            for (int i = 0; i < indexes.Length; i++)
            {
                if (indexes[i].Selector is not { } selector)
                {
                    return LoomErrorCode.OutdatedMap;
                }

                SelectorRun run = new(idText, json.RootElement) { Charge = meter.Charge };
                ReadOnlyMemory<byte>[] values = run.ValuesOf(selector);
                bytes += IndexList.BytesOf([new(indexes[i].Id, values)]);
                if (bytes > IndexList.MaxBytes)
                {
                    return LoomErrorCode.RequestTooLarge;
                }

                results[i] = new(PackedParts.Write([], values), run.HasOnlyDefaults);
            }

            return 0;
        }
        catch (Exception misfit) when (IsCausedByInput(misfit))
        {
            return LoomErrorCode.OutdatedMap;
        }
    }

    /// <summary>
    /// Returns whether an exception comes from a malformed record or selector, so that every replica gets it. Any other
    /// must not become an outcome, or the replicas could diverge.
    /// </summary>
    private static bool IsCausedByInput(Exception exception) =>
        exception
            is JsonException
                or FormatException
                or OverflowException
                or InvalidOperationException
                or ArgumentException
                or InvalidCastException;
}
