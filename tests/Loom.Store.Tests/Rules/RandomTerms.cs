using System.Text;
using Loom.Core.Model;

namespace Loom.Store.Tests.Rules;

/// <summary>Draws terms and records as a hostile caller might send them, with no regard for their types.</summary>
internal sealed class RandomTerms(int seed)
{
    private static readonly string[] Values =
    [
        "null",
        "true",
        "-1",
        "1.5",
        "1e400",
        "\"a\"",
        "\"É, a\"",
        "\"\\ud800\"",
        "\"2026-01-31\"",
        "\"9999-12-31T23:59:59+00:00\"",
        "\"-01:00:00\"",
        "[]",
        "[1,\"a\"]",
        "[9223372036854775807,9223372036854775807]",
        "{}",
        "{\"a\":\"7\"}",
    ];

    private static readonly Scalar[] Constants =
    [
        Scalar.Of(true),
        Scalar.Of(0),
        Scalar.Of(-1),
        Scalar.Of(2),
        Scalar.Of(long.MinValue),
        Scalar.Of(Int128.MinValue),
        Scalar.Of(Int128.MaxValue),
        Scalar.Of(0m),
        Scalar.Of(decimal.MaxValue),
        Scalar.Of(double.NaN),
        Scalar.Of(1e300),
        Scalar.Of(""),
        Scalar.Of("É😀a"),
        Scalar.Of(Guid.AllBitsSet),
        Scalar.Of(DateOnly.MaxValue),
        Scalar.Of(TimeOnly.MaxValue),
        Scalar.Of(TimeSpan.MinValue),
        Scalar.Of(DateTime.MinValue),
        Scalar.Of(DateTimeOffset.MaxValue),
        .. Values.Select(json => Scalar.OfJson(Encoding.UTF8.GetBytes(json))),
    ];

    private static readonly string?[] Forms =
    [
        null,
        .. typeof(KeyForms).GetFields().Select(form => (string?)form.GetValue(null)),
    ];

    private readonly Random random = new(seed);

    /// <summary>Returns a record that is an array with one element.</summary>
    public byte[] DrawRecord() => Encoding.UTF8.GetBytes($"[{OneOf(Values)}]");

    /// <summary>Returns a term of any kind. A few lack an operand or a field that their kind needs.</summary>
    public Term Draw(int depth)
    {
        TermKind kind =
            depth == 0
                ? OneOf(TermKind.Element, TermKind.Constant, (TermKind)random.Next((int)TermKind.Member))
                : OneOf(TermKind.Read, OneOf(Enum.GetValues<TermKind>()), OneOf(Enum.GetValues<TermKind>()));
        int operands = kind switch
        {
            _ when depth > 0 && IsRare() => random.Next(4),
            <= TermKind.Column => 0,
            <= TermKind.In => 1,
            <= TermKind.Or => 2,
            _ => 3,
        };
        return new(kind, [.. Enumerable.Range(0, operands).Select(_ => IsRare() ? null! : Draw(random.Next(depth)))])
        {
            Name = IsRare() ? null : OneOf("a", "b", "Year", "Date", "TotalDays", "UtcDateTime"),
            Position = IsRare() ? OneOf(Term.MaxLoops, int.MaxValue, -1) : OneOf(0, 0, 1),
            Form = OneOf(Forms),
            Bits = IsRare() ? 7 : OneOf(0, 8, 32, 64),
            IsUnsigned = OneOf(true, false),
            Value = OneOf(Constants),
            Values = IsRare() ? null : random.GetItems(Constants, OneOf(0, 1, 10)),
            Numbers = OneOf<Dictionary<string, decimal>?>(null, new() { ["a"] = OneOf(1, decimal.MaxValue) }),
        };
    }

    private bool IsRare() => random.Next(50) == 0;

    private T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
