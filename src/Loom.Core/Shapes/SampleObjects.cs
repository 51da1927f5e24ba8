using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Values;

namespace Loom.Store.Shapes;

/// <summary>Measures what only running a class can tell: which defaults it gives an old record, and which fields are caches.</summary>
/// <param name="owner">The class.</param>
/// <param name="state">Its stored members.</param>
internal sealed class SampleObjects(JsonTypeInfo owner, JsonPropertyInfo[] state)
{
    private const int MaxDefaultChars = 200;

    /// <summary>Two objects, each read from a record that has only the required members. They are null if the class refuses that.</summary>
    private object?[] Smallest => field ??= [TryRead(one => one.IsRequired), TryRead(one => one.IsRequired)];

    /// <summary>Reads a record without a member twice. Returns false if that fails for lack of it, or gives two values.</summary>
    /// <param name="member">The member.</param>
    /// <param name="held">How its value is serialized.</param>
    /// <param name="json">The default. It is null if the class accepts no sample at all, so that nothing is known.</param>
    public bool TryMeasureDefault(JsonPropertyInfo member, JsonTypeInfo held, out string? json)
    {
        json = null;
        if (member.IsRequired)
        {
            return false;
        }

        object?[] samples = Smallest[0] is not null
            ? Smallest
            : [TryRead(one => one != member), TryRead(one => one != member)];
        if (samples is not [{ } first, { } second])
        {
            return TryRead(_ => true) is null;
        }

        try
        {
            object? value = member.Get!(first);
            JsonElement read = JsonSerializer.SerializeToElement(value, held);
            bool isConstant =
                JsonElement.DeepEquals(read, JsonSerializer.SerializeToElement(member.Get(second), held))
                && !MayComeFromClock(value, member);
            json = isConstant ? Shorten(TextOf(read)) : null;
            return isConstant;
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The application's getter or converter refuses an empty value.
            return true;
        }
    }

    /// <summary>
    /// Throws if reading a property fills a stored field, as in <c>Sum => _sum ??= ...</c>. A stored cache would stay wrong for ever,
    /// but an id that is drawn at its first use must be stored. The code of both is the same, so the author must declare it.
    /// </summary>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "Only the resolver that uses reflection stores fields."
    )]
    public void RefuseCaches()
    {
        if (owner.Options.TypeInfoResolver is not StateResolver || TypeFacts.IsOfRuntime(owner.Type))
        {
            return;
        }

        StateField[] fields = Array.FindAll(StateField.Of(owner.Type), MayBeCache);
        if (fields.Length == 0 || TryRead(_ => true) is not { } sample)
        {
            return;
        }

        foreach (
            PropertyInfo getter in owner
                .Type.GetProperties(BindingFlags.Instance | BindingFlags.Public)
                .Where(one => !one.CanWrite)
        )
        {
            if (FilledBy(getter, sample, fields) is { } cache)
            {
                string name = cache.IsAutomatic ? cache.Name : cache.Field.Name;
                throw ValueErrors.Refuse(
                    $"Reading {TypeFacts.NameOf(owner.Type)}.{getter.Name} fills the field {name}, which would be stored and never computed again",
                    $"If it is a cache, put [JsonIgnore] on {name}. If it is state, such as an id that is drawn at its first use, put [JsonInclude] on it."
                );
            }
        }
    }

    private static bool MayBeCache(StateField field) =>
        field
            is {
                IsIgnored: false,
                Field.IsPublic: false,
                Field.IsInitOnly: false,
                Property: null or { CanWrite: false }
            }
        && TypeFacts.IsScalar(field.Field.FieldType)
        && field.Find<JsonIncludeAttribute>() is null;

    private static StateField? FilledBy(PropertyInfo getter, object sample, StateField[] fields)
    {
        object?[] before = Array.ConvertAll(fields, field =>
        {
            field.Field.SetValue(sample, null);
            return field.Field.GetValue(sample);
        });
        try
        {
            _ = getter.GetValue(sample);
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The getter needs arguments, or real data.
            return null;
        }

        return fields.Where((field, i) => !Equals(before[i], field.Field.GetValue(sample))).FirstOrDefault();
    }

    /// <summary>Two reads cannot tell <c>DateTime.Today</c> from a constant. So a date counts only at the ends of its range, or if it is declared.</summary>
    private static bool MayComeFromClock(object? value, JsonPropertyInfo member)
    {
        int? year = (value as DateTime?)?.Year ?? (value as DateTimeOffset?)?.Year ?? (value as DateOnly?)?.Year;
        return year is > 1970 and < 9999
            && member.AttributeProvider?.IsDefined(typeof(DefaultValueAttribute), inherit: false) != true;
    }

    /// <summary>Returns JSON without the members of objects. Those have defaults of their own, and may become more.</summary>
    private static string TextOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => "{}",
            JsonValueKind.Array => $"[{string.Join(',', value.EnumerateArray().Select(TextOf))}]",

            // The encoders of two services may escape the same text differently.
            JsonValueKind.String => $"\"{JsonEncodedText.Encode(value.GetString()!)}\"",
            _ => value.GetRawText(),
        };

    private static string Shorten(string text) => text[..Math.Min(text.Length, MaxDefaultChars)];

    private object? TryRead(Func<JsonPropertyInfo, bool> isPresent)
    {
        try
        {
            return MemberDefaults.ReadSample(
                owner,
                owner.Properties.Where(one => one.IsRequired || (state.Contains(one) && isPresent(one)))
            );
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The application's constructor or converter refuses an empty value, with an exception of its choice.
            return null;
        }
    }
}
