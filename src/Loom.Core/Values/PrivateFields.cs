using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Finds the private fields that may be either state or a cache, so that their author must say which.</summary>
/// <remarks>
/// A stored cache would stay wrong permanently, and a dropped state would be lost. <c>_sum ??= ...</c> is the same code as an id
/// that is drawn at its first use, so neither a name nor a run of that code can tell them apart.
/// </remarks>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = OnlyWithReflection)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = OnlyWithReflection)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = OnlyWithReflection)]
internal static class PrivateFields
{
    private const string OnlyWithReflection = "Only the resolver that uses reflection stores fields.";

    /// <summary>Returns one sentence with its advice for each field of a type that needs a declaration.</summary>
    /// <param name="owner">The type.</param>
    /// <param name="isRecord">
    /// Whether the value may be read, changed and stored again. In any other value, such as the payload of a job, a cache stays right,
    /// unless it holds a hash code, which differs between processes.
    /// </param>
    public static IEnumerable<string> Objections(JsonTypeInfo owner, bool isRecord)
    {
        if (owner.Options.TypeInfoResolver is not StateResolver || !StateContract.Covers(owner))
        {
            return [];
        }

        Constructors constructors = new(owner.Type);
        return from field in StateField.Of(owner.Type)
            where IsUndeclared(field) && constructors.ParameterOf(field.BareName) is null
            where (isRecord && MayBeCache(field)) || MayBeHashCode(owner.Type, field)
            select Describe(field, owner);
    }

    /// <summary>No attribute reaches the field in which C# keeps the parameter of a primary constructor.</summary>
    private static bool IsUndeclared(StateField field) =>
        field is { IsStored: true, Field.IsPublic: false, Property: null or { CanWrite: false } }
        && (field.IsAutomatic || field.Field.Name[0] != '<')
        && field.Find<JsonIncludeAttribute>() is null
        && field.Find<JsonPropertyNameAttribute>() is null;

    /// <summary>A cache is assigned after the constructor, and can be empty until then.</summary>
    private static bool MayBeCache(StateField field) =>
        !field.Field.IsInitOnly
        && (
            field.Field.FieldType.IsValueType
            || field.Field.FieldType == typeof(string)
            || field.IsAutomatic
            || new NullabilityInfoContext().Create(field.Field).ReadState == NullabilityState.Nullable
        );

    private static bool MayBeHashCode(Type owner, StateField field) =>
        field.Property is null
        && (field.Field.FieldType == typeof(int?) || field.Field.FieldType == typeof(int))
        && (!field.Field.IsInitOnly || !owner.IsValueType)
        && owner.GetMethod(nameof(GetHashCode), []) is { } method
        && !TypeFacts.IsOfRuntime(method.DeclaringType!)
        && !method.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>The advice is not <c>[JsonInclude]</c>, which would change the stored name, and show the field in a web API.</summary>
    private static string Describe(StateField field, JsonTypeInfo owner)
    {
        MemberInfo source = (MemberInfo?)field.Property ?? field.Field;
        string? stored = owner
            .Properties.FirstOrDefault(one =>
                (one.AttributeProvider as MemberInfo)?.HasSameMetadataDefinitionAs(source) == true
            )
            ?.Name;
        string name =
            $"{TypeFacts.NameOf(field.Field.DeclaringType!)}.{(field.IsAutomatic ? field.Name : field.Field.Name)}";
        return $"{name} may be state, or a cache that must not be stored. If it is state, confirm its stored name with [JsonPropertyName(\"{stored}\")] on it. If it is a cache or a hash code, put [JsonIgnore] on it. For a class of a library, use a [JsonConverter].";
    }
}
