using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>The range of numbers in each generated column of a table, which the target's counters must not give again.</summary>
internal sealed class UsedIds(TableCopy table)
{
    private readonly int[] generated = [.. Enumerable.Range(0, table.To.Length).Where(i => IsGenerated(table.To[i]))];
    private readonly Dictionary<int, (long Lowest, long Highest)> ranges = [];

    public void Add(object?[] row)
    {
        foreach (int column in generated)
        {
            Note(column, row[column]);
        }
    }

    public async Task RaiseCountersAsync(CopyEnd source, CopyEnd target)
    {
        foreach (int column in generated)
        {
            // The source may have deleted its newest rows, and other systems may still know their ids.
            Note(column, await source.LastIdAsync(table.From[column]).ConfigureAwait(false));
            if (ranges.TryGetValue(column, out (long Lowest, long Highest) range))
            {
                await target.RaiseCounterAsync(table.To[column], range.Lowest, range.Highest).ConfigureAwait(false);
            }
        }
    }

    private static bool IsGenerated(IColumn column) =>
        Type.GetTypeCode(Values.StoredTypeOf(column.StoreTypeMapping))
            is (>= TypeCode.SByte and <= TypeCode.UInt64)
                or TypeCode.Decimal
        && column.PropertyMappings.Any(one => one.Property.ValueGenerated == ValueGenerated.OnAdd);

    /// <summary>No counter reaches a number that is larger than a long.</summary>
    private void Note(int column, object? value)
    {
        if (Values.IsNumber(value) && Values.AsDecimal(value!) is >= long.MinValue and <= long.MaxValue)
        {
            long id = Values.AsLong(value!);
            (long lowest, long highest) = ranges.GetValueOrDefault(column, (id, id));
            ranges[column] = (Math.Min(lowest, id), Math.Max(highest, id));
        }
    }
}
