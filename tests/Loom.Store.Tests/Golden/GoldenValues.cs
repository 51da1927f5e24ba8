using System.Text.Json;
using Loom.Core.Model;

namespace Loom.Store.Tests.Golden;

/// <summary>
/// Draws JSON values of each form. Values that a person picks are round, and hide how a result is rounded, or how rare
/// letters are ordered.
/// </summary>
internal sealed class GoldenValues(Random random)
{
    // Pairs of cases, accents, control characters, and letters that sort differently in UTF-8 and in UTF-16.
    private static readonly string[] Letters =
        "a A b B z _ 1 ä Ä é e\u0301 ß ẞ ı İ i I k K σ ς Σ ǅ Ａ ａ \uFFFD 😀 𐐀 𐐨 \t \u0001 \u0003 \u00A0 \u2003 \" \\".Split(
            ' '
        );

    public string Of(string form) =>
        random.Next(20) == 0
            ? "null"
            : form switch
            {
                KeyForms.Integer => Json(Integer()),
                KeyForms.Decimal => Json(
                    new decimal(
                        Bits(),
                        random.Next(3) == 0 ? Bits() : 0,
                        random.Next(6) == 0 ? Bits() : 0,
                        IsHeads(),
                        (byte)random.Next(IsHeads() ? 3 : 29)
                    )
                ),
                KeyForms.Double or KeyForms.Float => Json(
                    (random.NextDouble() - 0.5) * Math.Pow(2, random.Next(-4, IsHeads() ? 10 : 100))
                ),
                KeyForms.Bool => Json(IsHeads()),
                KeyForms.Guid => Json(new Guid([.. Enumerable.Range(0, 16).Select(_ => (byte)(85 * random.Next(4)))])),
                KeyForms.Date => Json(DateOnly.FromDateTime(Clock())),
                KeyForms.TimeOfDay => Json(TimeOnly.FromDateTime(Clock())),
                KeyForms.Duration => Json(new TimeSpan(Integer() / 4)),
                KeyForms.Time when IsHeads() => Json(
                    new DateTimeOffset(Clock(), TimeSpan.FromMinutes(15 * random.Next(-56, 57)))
                ),
                KeyForms.Time => Json(DateTime.SpecifyKind(Clock(), IsHeads() ? DateTimeKind.Utc : default)),
                _ => Json(Text()),
            };

    /// <summary>Returns a list of up to six values.</summary>
    public string ListOf(string form) =>
        $"[{string.Join(',', Enumerable.Range(0, random.Next(7)).Select(_ => Of(form)))}]";

    /// <summary>Returns one to three names as an enum stores them, some in another case or with spaces.</summary>
    public string EnumOf(string[] names)
    {
        return Json(
            string.Join(',', Enumerable.Range(0, random.Next(3) == 0 ? random.Next(2, 4) : 1).Select(_ => Name()))
        );

        string Name()
        {
            string name = names[random.Next(names.Length)];
            return random.Next(6) switch
            {
                0 => FixedUnicode.ToUpper(name),
                1 => FixedUnicode.ToLower(name),
                2 => $" {name}\u00A0",
                _ => name,
            };
        }
    }

    private static string Json<T>(T value) => JsonSerializer.Serialize(value);

    private bool IsHeads() => random.Next(2) == 0;

    private int Bits() => (int)(random.NextInt64() >> random.Next(31, 63));

    private long Integer() =>
        (IsHeads() ? 1 : -1) * (random.NextInt64() >> (IsHeads() ? random.Next(63) : random.Next(56, 63)));

    private DateTime Clock() =>
        new DateTime(2027, 1, 1).AddTicks(random.NextInt64(-500 * TimeSpan.TicksPerDay, 500 * TimeSpan.TicksPerDay));

    private string Text() =>
        string.Concat(
            Enumerable
                .Range(0, random.Next(IsHeads() ? 3 : 7))
                .Select(_ => random.Next(8) == 0 ? " " : Letters[random.Next(IsHeads() ? 4 : Letters.Length)])
        );
}
