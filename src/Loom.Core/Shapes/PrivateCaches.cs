using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Finds the private fields of a class that only cache a computed value.</summary>
internal static class PrivateCaches
{
    /// <summary>
    /// Throws if reading a property fills a stored field, as in <c>Sum => _sum ??= ...</c>. A stored cache would stay wrong for ever,
    /// but an id that is drawn at its first use must be stored. The code of both is the same, so the author must declare it.
    /// </summary>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "Only the resolver that uses reflection stores fields."
    )]
    public static void Refuse(JsonTypeInfo owner)
    {
        if (owner.Options.TypeInfoResolver is not StateResolver || TypeFacts.IsOfRuntime(owner.Type))
        {
            return;
        }

        StateField[] fields = Array.FindAll(StateField.Of(owner.Type), MayBeCache);
        if (fields.Length == 0 || new SampleObjects(owner).TryReadWhole() is not { } sample)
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
}
