namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>A type of column, with the values that it may get. Most columns use only the first few, so that rows tie.</summary>
/// <param name="Type">The type in a query, which can always be null.</param>
/// <param name="Values">The values.</param>
/// <param name="IsOrdered">Whether Loom and PostgreSQL are meant to sort these values alike.</param>
internal sealed record ColumnKind(Type Type, object[] Values, bool IsOrdered = true)
{
    private const int Count = 40;

    public static ColumnKind Int { get; } = Of<int?>([0, 1, -1, 2, 10, 9, -10, 100], i => (i * 7) - 150);

    /// <summary>Texts without capitals and accents, which Loom too sorts by code points.</summary>
    public static ColumnKind Text { get; } =
        Of<string>(
            [
                "a",
                "ab",
                "",
                "b",
                "a b",
                "abc",
                "a%",
                "a_c",
                "я",
                "a/b",
                "😀",
                "a\\",
                "a\"",
                "\u0001",
                "a\u0002",
                "abcdefg",
            ],
            i => $"{(char)('a' + (i % 3))}{i}"
        );

    public static ColumnKind Flag { get; } = new(typeof(bool?), [true, false]);

    public static ColumnKind[] OfKeys { get; } =
    [
        Int,
        Int,
        Text,
        Text,
        Of<long?>([0L, -1L, 1L, long.MaxValue, long.MinValue, 1L << 53, (1L << 53) + 1], i =>
            (i - 20) * 1_000_000_007L
        ),
        Of<Guid?>([Guid.Empty, Guid.AllBitsSet], i => new Guid(
            i * 0x1234_5679,
            (short)(i * 9001),
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            (byte)i
        )),
        Of<DateOnly?>([new DateOnly(999, 12, 31)], i => new DateOnly(2024, 2, 27).AddDays(i * i)),
    ];

    public static ColumnKind[] All { get; } =
    [
        .. OfKeys,
        Flag,
        Of<string>(["a", "A", "á", "Ab", "ab", "ß", "ss", "É", "e\u0301", "İ"], i =>
            $"{(i % 2 == 0 ? 'A' : 'a')}{i / 2}"
        ) with
        {
            IsOrdered = false,
        },
        Of<short?>([(short)0, short.MinValue, short.MaxValue], i => (short)(i - 20)),
        Of<decimal?>([0m, 1.5m, -1.5m, 1.005m, 10m, -0.004m, 999.995m, 12345.678m], i => (i - 20) * 1.25m),
        Of<double?>([0d, 0.5, -0.5, 1e300, -1e-300, 0.1], i => (i - 20) * 0.75),
        Of<DateTime?>([], i =>
            new DateTime(2024, 12, 31, 23, 59, 59, DateTimeKind.Utc).AddTicks(i * i * i * 1_250_000L)
        ),
        Of<TimeSpan?>([TimeSpan.Zero, TimeSpan.FromDays(-2), TimeSpan.FromDays(10)], i =>
            TimeSpan.FromSeconds((i - 20) * 4000.5)
        ),
        new(typeof(DayOfWeek?), [.. Enum.GetValues<DayOfWeek>().Cast<object>()]),
    ];

    public Type Plain => Nullable.GetUnderlyingType(Type) ?? Type;

    /// <summary>Whether C# has the operator &lt; for it, and PostgreSQL has MIN.</summary>
    public bool HasRanges => IsOrdered && Plain != typeof(bool) && Plain != typeof(Guid) && !Plain.IsEnum;

    private static ColumnKind Of<T>(object[] first, Func<int, object> more) =>
        new(typeof(T), [.. first.Concat(Enumerable.Range(0, Count).Select(more)).Distinct().Take(Count)]);
}
