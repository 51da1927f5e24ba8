using System.Buffers;
using System.Text;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>Fits a value into a column as PostgreSQL does: it rounds fractions, and rejects what is too large.</summary>
internal sealed class ColumnLimits
{
    private const int TickDigits = 7;
    private const int MaxDecimalDigits = 28;

    private readonly TableColumn column;
    private readonly int? scale;
    private readonly long tickUnit = 1;
    private readonly bool isDate;

    /// <param name="column">The column.</param>
    /// <param name="source">The column in its model, or null for one without limits.</param>
    public ColumnLimits(TableColumn column, IColumn? source)
    {
        this.column = column;
        if (source?.StoreTypeMapping is not { } mapping)
        {
            return;
        }

        // EF Core takes the one number of numeric(5) or timestamp(3) for a size.
        int? precision = mapping.Precision ?? mapping.Size;
        if (column.Type == typeof(string) || column.Type == typeof(byte[]))
        {
            // A converter suggests a size too, such as the length of an enum's longest name. Only a declared one counts.
            bool isDeclared = mapping.StoreType.Contains('(', StringComparison.Ordinal);
            int? size = column.IsJson ? null : source.MaxLength ?? (isDeclared ? mapping.Size : null);
            MaxLength = size > 0 ? size : null;
        }
        else if (column.Type == typeof(decimal) && precision > 0)
        {
            scale = mapping.Scale ?? 0;
            WholeDigits = precision - scale;
        }
        else if (precision is >= 0 and < TickDigits)
        {
            tickUnit = (long)Math.Pow(10, TickDigits - precision.Value);
        }

        isDate = mapping.StoreType.Equals("date", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>The max number of characters or bytes, or null.</summary>
    public int? MaxLength { get; }

    /// <summary>The max number of digits before the point, or null.</summary>
    public int? WholeDigits { get; }

    /// <summary>Returns the value that the column stores for a given one.</summary>
    /// <exception cref="LoomDbException">The column cannot hold it.</exception>
    public object? Fit(object? value) =>
        (value is null ? null : Values.Cast(value, column.Type)) switch
        {
            null when !column.IsNullable => throw Broken(
                LoomSqlStates.NotNullViolation,
                "is required, and would be null",
                "Give it a value"
            ),
            string text => FitText(text),
            char letter when char.IsSurrogate(letter) => throw NoText(),
            byte[] bytes when bytes.Length > MaxLength => throw TooLong(bytes.Length, "bytes"),
            byte[] bytes => bytes.Clone(),
            decimal number when scale is not null => FitDecimal(number),

            // A local time would be stored with the offset of this server, and read as another time on the next.
            DateTime time => new DateTime(
                isDate ? time.Date.Ticks : Round(time.Ticks, DateTime.MaxValue.Ticks),
                time.Kind == DateTimeKind.Utc ? DateTimeKind.Utc : DateTimeKind.Unspecified
            ),
            DateTimeOffset time when tickUnit > 1 => time.AddTicks(
                Round(time.Ticks, DateTime.MaxValue.Ticks) - time.Ticks
            ),
            TimeOnly time when tickUnit > 1 => new TimeOnly(Round(time.Ticks, TimeOnly.MaxValue.Ticks)),
            TimeSpan duration when tickUnit > 1 => new TimeSpan(Round(duration.Ticks, long.MaxValue)),
            var other => other,
        };

    private string FitText(string text)
    {
        int length = text.Length;
        for (int at = text.AsSpan().IndexOfAnyInRange('\uD800', '\uDFFF'); at >= 0 && at < text.Length; )
        {
            if (Rune.DecodeFromUtf16(text.AsSpan(at), out _, out int used) != OperationStatus.Done)
            {
                throw NoText();
            }

            at += used;
            length -= used - 1;
        }

        return length > MaxLength ? throw TooLong(length, "characters") : text;
    }

    private decimal FitDecimal(decimal number)
    {
        int places = Math.Clamp(scale!.Value, 0, MaxDecimalDigits);

        // A sum has the larger scale of its operands, so 2.5 becomes 2.50.
        decimal rounded =
            Math.Round(number, places, MidpointRounding.AwayFromZero) + new decimal(0, 0, 0, false, (byte)places);
        decimal limit = 1;
        for (int digit = 0; digit < WholeDigits && digit < MaxDecimalDigits; digit++)
        {
            limit *= 10;
        }

        return WholeDigits <= MaxDecimalDigits && Math.Abs(rounded) >= limit
            ? throw Broken(
                LoomSqlStates.NumericValueOutOfRange,
                $"holds at most {WholeDigits} digits before the point",
                "Give it a smaller number, or raise HasPrecision"
            )
            : rounded;
    }

    private long Round(long ticks, long max)
    {
        long rest = ticks % tickUnit;
        long down = ticks - rest;
        bool goesUp = 2 * Math.Abs(rest) >= tickUnit && Int128.Abs(down) + tickUnit <= max;
        return goesUp ? down + (Math.Sign(ticks) * tickUnit) : down;
    }

    private LoomDbException TooLong(int length, string unit) =>
        Broken(
            LoomSqlStates.StringDataRightTruncation,
            $"holds at most {MaxLength} {unit}, and the value has {length}",
            "Shorten it, or raise HasMaxLength"
        );

    private LoomDbException NoText() =>
        Broken(
            LoomSqlStates.DataException,
            "would hold half of a surrogate pair, which is no Unicode text",
            "Cut text between whole characters"
        );

    private LoomDbException Broken(string state, string what, string advice) =>
        new(state, $"The column {column} {what}. Nothing was applied. {advice}.")
        {
            TableName = column.TableName,
            ColumnName = column.Name,
        };
}
