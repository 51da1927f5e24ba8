using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>What a class reads from a record that lacks one of its properties.</summary>
/// <remarks>
/// It is found by reading sample records with the real serializer. The shape and each index take the default from here, so
/// neither can have another one than the reader.
/// </remarks>
/// <param name="Json">The default, or null if there is no one value that each read gives.</param>
/// <param name="IsRequired">Whether each record must have the property. Without it a read would fail, give another value each
/// time, or put null into a reference that may not be null.</param>
internal sealed record PropertyDefault(JsonElement? Json, bool IsRequired)
{
    private static readonly ConditionalWeakTable<JsonPropertyInfo, PropertyDefault> Known = [];

    private static readonly PropertyDefault None = new(null, IsRequired: true);

    /// <summary>The result for a class that refuses each sample, so that nothing is known.</summary>
    private static readonly PropertyDefault NotKnown = new(null, IsRequired: false);

    /// <summary>A value that each sample has, but that is no default until it is declared, because it may come from the clock.</summary>
    public JsonElement? Undeclared { get; private init; }

    public static PropertyDefault Of(JsonPropertyInfo member, JsonTypeInfo owner) =>
        Known.GetValue(member, _ => Measure(member, owner));

    private static PropertyDefault Measure(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        if (member.IsRequired)
        {
            return None;
        }

        SampleObjects samples = new(owner);
        if (samples.TryReadWithout(member) is not [var first, ..] objects)
        {
            return samples.TryReadWhole() is null ? NotKnown : None;
        }

        try
        {
            JsonTypeInfo held = StateMembers.ContractOf(member);
            JsonElement[] values = Array.ConvertAll(objects, one =>
                JsonSerializer.SerializeToElement(member.Get!(one), held)
            );
            if (!Array.TrueForAll(values, value => JsonElement.DeepEquals(value, values[0])))
            {
                return None;
            }

            bool isDeclared = StateMembers.HasDeclaredDefault(member);
            bool isForbiddenNull = member.Get!(first) is null && !member.IsGetNullable && !isDeclared;
            return isDeclared || !MayComeFromClock(values[0])
                ? new(values[0], isForbiddenNull)
                : None with
                {
                    Undeclared = values[0],
                };
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The application's getter or converter refuses an empty value.
            return NotKnown;
        }
    }

    /// <summary>
    /// Two reads cannot tell <c>DateTime.Today</c> or the Unix time from a constant. So a date or a number of that size must be
    /// declared, unless it is an end of its range.
    /// </summary>
    private static bool MayComeFromClock(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => value.EnumerateObject().Any(member => MayComeFromClock(member.Value)),
            JsonValueKind.Array => value.EnumerateArray().Any(MayComeFromClock),
            JsonValueKind.String => value.TryGetDateTime(out DateTime date) && date.Year is > 1970 and < 9999,
            JsonValueKind.Number => value.TryGetInt64(out long number)
                && number is (> 1_700_000_000 and < int.MaxValue) or (> 1_700_000_000_000 and < 1000L * int.MaxValue),
            _ => false,
        };
}
