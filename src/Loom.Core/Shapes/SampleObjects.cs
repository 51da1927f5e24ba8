using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Measures what only running a class can tell: which defaults it gives an old record, and which fields are caches.</summary>
/// <param name="owner">The class.</param>
/// <param name="state">Its stored members.</param>
internal sealed class SampleObjects(JsonTypeInfo owner, JsonPropertyInfo[] state)
{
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
                && (
                    !MayComeFromClock(read)
                    || member.AttributeProvider?.IsDefined(typeof(DefaultValueAttribute), inherit: false) == true
                );
            json = isConstant && read.GetRawText() is { Length: <= DefaultValues.MaxChars } text ? text : null;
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

    /// <summary>Builds an object as a read does, but without converters, because that of a value object refuses an empty value.</summary>
    private object ReadFields(IEnumerable<JsonPropertyInfo> members)
    {
        object sample = owner.CreateObject!();
        owner.OnDeserializing?.Invoke(sample);
        foreach (JsonPropertyInfo member in members)
        {
            member.Set!(sample, MemberDefaults.ZeroOf(member.PropertyType));
        }

        owner.OnDeserialized?.Invoke(sample);
        return sample;
    }

    private object? TryRead(Func<JsonPropertyInfo, bool> isPresent)
    {
        JsonPropertyInfo[] members =
        [
            .. owner.Properties.Where(one => one.IsRequired || (state.Contains(one) && isPresent(one))),
        ];
        return Try(() => MemberDefaults.ReadSample(owner, members))
            ?? (owner.CreateObject is null ? null : Try(() => ReadFields(members)));
    }

    private static object? Try(Func<object> read)
    {
        try
        {
            return read();
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The application's constructor or converter refuses an empty value, with an exception of its choice.
            ReadMembers.Clear();
            return null;
        }
    }
}
