using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>
/// Makes System.Text.Json store the fields of an object, as EF Core does, each under the name of its property. A read
/// sets those fields directly, so no setter and no constructor with parameters changes or rejects what was stored.
/// </summary>
[RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
internal sealed class StateContract
{
    public const string Reflects = "It uses reflection on the types of the application.";

    private readonly JsonTypeInfo type;
    private readonly Constructors constructors;
    private readonly FieldDefaults defaults;
    private readonly Dictionary<JsonPropertyInfo, StoredMember> members = [];

    private StateContract(JsonTypeInfo type)
    {
        this.type = type;
        constructors = new(type.Type);
        defaults = new(type.Type, constructors);
    }

    /// <summary>
    /// Changes the metadata of a type so that it is stored by its fields. It is a modifier for a
    /// <see cref="DefaultJsonTypeInfoResolver"/>.
    /// </summary>
    public static void Apply(JsonTypeInfo type)
    {
        if (Covers(type))
        {
            new StateContract(type).Apply();
        }
    }

    /// <summary>
    /// Whether a type is stored by its fields. Collections, converters and the runtime's types keep their own JSON.
    /// </summary>
    public static bool Covers(JsonTypeInfo type) =>
        type is { Kind: JsonTypeInfoKind.Object, Type.IsAbstract: false }
        && !TypeFacts.IsOfRuntime(type.Type)
        && !TypeFacts.IsUnionOfFSharp(type)
        && !Array.Exists(StateField.Of(type.Type), field => TypeFacts.IsOfRuntime(field.Field.DeclaringType!));

    private static bool IsGenerated(MethodInfo? accessor) =>
        accessor?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    private static bool HasJsonAttribute(JsonPropertyInfo member) =>
        member.AttributeProvider?.IsDefined(typeof(JsonAttribute), inherit: false) == true;

    private static bool IsMarkedRequired(JsonPropertyInfo member) =>
        member is { IsRequired: true, AttributeProvider: MemberInfo source }
        && (source.IsDefined(typeof(RequiredMemberAttribute)) || source.IsDefined(typeof(JsonRequiredAttribute)));

    private void Apply()
    {
        // The field of an automatic property has the first right to its name.
        foreach (
            StateField field in StateField.Of(type.Type).OrderByDescending(one => one.IsAutomatic || one.Field.IsPublic)
        )
        {
            if (field.IsStored)
            {
                Store(field);
                continue;
            }

            _ = defaults.Add(field, storedName: null, mayBeLeftOut: constructors.HasParameterless);
            if (
                field.IsShownByProperty
                && field.Property.PropertyType == field.Field.FieldType
                && FindUnclaimed(field.Property) is { } shown
            )
            {
                type.Properties.Remove(shown);
            }
        }

        foreach (JsonPropertyInfo member in type.Properties.Except(members.Keys).ToArray())
        {
            KeepOrDrop(member);
        }

        type.CreateObject = CreatorOfObjects();
        if (constructors.HasParameterless)
        {
            BlankObjects.RequireDrawnMembers(type);
        }

        ObjectBuilder builder = new(type.Type, constructors, defaults, [.. members.Values]);
        if (builder.IsNeeded)
        {
            ReadThrough(builder);
        }
    }

    /// <summary>Returns the function that makes the object with which each read starts. That object has all defaults.</summary>
    private Func<object> CreatorOfObjects()
    {
        Type made = type.Type;
        Func<object> create = constructors.HasParameterless
            ? type.CreateObject ?? (() => Activator.CreateInstance(made, nonPublic: true)!)
            : () => RuntimeHelpers.GetUninitializedObject(made);
        return defaults.Any ? CreateWithDefaults : create;

        object CreateWithDefaults()
        {
            object target = create();
            defaults.Set(target);
            return target;
        }
    }

    private JsonPropertyInfo? FindUnclaimed(MemberInfo? source) =>
        source is null
            ? null
            : type.Properties.FirstOrDefault(member =>
                member.AttributeProvider is MemberInfo own
                && own.HasSameMetadataDefinitionAs(source)
                && !members.ContainsKey(member)
            );

    private void Store(StateField field)
    {
        FieldInfo state = field.Field;
        JsonPropertyInfo? found = FindUnclaimed(state) ?? FindUnclaimed(field.Property);
        bool isMarkedRequired = found is not null && IsMarkedRequired(found);
        JsonPropertyInfo member =
            found is not null
            && found.PropertyType == state.FieldType
            && !StateField.IsMarkedIgnored((MemberInfo)found.AttributeProvider!)
                ? found
                : Replace(found, field);
        member.Name = state.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? member.Name;

        // The serializer's own accessors are faster, and right wherever the compiler has written the property.
        PropertyInfo? automatic =
            field.IsAutomatic && field.Property?.DeclaringType == state.DeclaringType ? field.Property : null;
        if (member.Get is null || !(state.IsPublic || IsGenerated(automatic?.GetMethod)))
        {
            member.Get = state.GetValue;
        }

        if (member.Set is null || !(state.IsPublic || IsGenerated(automatic?.SetMethod)))
        {
            member.Set = state.SetValue;
        }

        DecideDefault(member, field, isMarkedRequired);
        StateMembers.NoteField(member, (MemberInfo?)automatic ?? state);
        members.Add(member, new(field.BareName, field, member.Set) { IsRequired = member.IsRequired });
    }

    /// <summary>Gives a stored field its default. Only a field that has none makes a record without it unreadable.</summary>
    private void DecideDefault(JsonPropertyInfo member, StateField field, bool isMarkedRequired)
    {
        bool isAlwaysWritten = StateMembers.IsAlwaysWritten(member);
        bool hasDefault = defaults.Add(field, member.Name, mayBeLeftOut: !isAlwaysWritten);
        bool isMandatory = isMarkedRequired || (isAlwaysWritten && IsMandatory(field));

        // A [JsonConstructor] may supply what the record lacks.
        bool lacksDefault = !hasDefault && (constructors.Marked is null || isMandatory);
        member.IsRequired = lacksDefault || field.Find<JsonRequiredAttribute>() is not null;
        if (!field.Field.FieldType.IsValueType && !type.Options.RespectNullableAnnotations)
        {
            member.IsGetNullable = defaults.NullabilityOf(field) != NullabilityState.NotNull;
        }

        if (defaults.IsDeclared(field))
        {
            StateMembers.NoteDeclaredDefault(member);
        }
        else if (isMandatory)
        {
            StateMembers.NoteMandatory(member);
        }
    }

    /// <summary>
    /// Returns whether each object gets this field from its creator (<see cref="StateMembers.NoteMandatory"/>). The private
    /// field of a struct counts too, because only its constructors can set that.
    /// </summary>
    private bool IsMandatory(StateField field) =>
        constructors.Require(field)
        || (type.Type.IsValueType && !field.Field.IsPublic && !field.IsAutomatic && !constructors.HasParameterless);

    /// <summary>
    /// Creates the JSON member that stores a field, in place of <paramref name="old"/> if there is one. That is needed
    /// for a field that has no property, or one of another type, as a list behind an interface.
    /// </summary>
    private JsonPropertyInfo Replace(JsonPropertyInfo? old, StateField field)
    {
        int place = old is null ? type.Properties.Count : type.Properties.IndexOf(old);
        if (old is not null)
        {
            type.Properties.RemoveAt(place);
        }

        Type held = field.Field.FieldType;
        JsonPropertyInfo member = type.CreateJsonPropertyInfo(held, old?.Name ?? FreeNameOf(field));
        member.AttributeProvider = (MemberInfo?)field.Property ?? field.Field;
        member.Order = old?.Order ?? 0;
        JsonConverterAttribute? named = field.Field.GetCustomAttribute<JsonConverterAttribute>()
            ?? (field.Property?.PropertyType == held ? field.Find<JsonConverterAttribute>() : null);
        member.CustomConverter = named?.ConverterType is { } converter
            ? (JsonConverter?)Activator.CreateInstance(converter)
            : named?.CreateConverter(held);
        type.Properties.Insert(place, member);
        return member;
    }

    /// <summary>
    /// Returns an unused JSON name for a field. <c>_buyerId</c> is stored as <c>BuyerId</c>, so that its name stays the
    /// same if it gets a property later.
    /// </summary>
    private string FreeNameOf(StateField field)
    {
        if (field.Find<JsonPropertyNameAttribute>() is { } named)
        {
            return named.Name;
        }

        string usual = char.ToUpperInvariant(field.BareName[0]) + field.BareName[1..];
        JsonNamingPolicyAttribute? own = field.Find<JsonNamingPolicyAttribute>()
            ?? type.Type.GetCustomAttribute<JsonNamingPolicyAttribute>(inherit: false);
        string name = (own?.NamingPolicy ?? type.Options.PropertyNamingPolicy)?.ConvertName(usual) ?? usual;
        return type.Properties.Any(member => member.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            ? $"{TypeFacts.NameOf(field.Field.DeclaringType!)}.{name}"
            : name;
    }

    /// <summary>
    /// Decides whether a property that stores no field is written. One with a setter is, so that an index can read it. A computed
    /// one is not, unless an attribute asks for it: it would be wrong as soon as another version updates the record.
    /// </summary>
    private void KeepOrDrop(JsonPropertyInfo member)
    {
        string name = JsonFaults.NameOf(member);
        bool isArgument =
            constructors.Marked?.GetParameters().Any(parameter => Constructors.Binds(parameter, name)) == true;
        if (member.AttributeProvider is MemberInfo source && StateField.IsMarkedIgnored(source))
        {
            type.Properties.Remove(member);
        }
        else if (member.Set is not null || isArgument)
        {
            member.IsRequired =
                member.AttributeProvider?.IsDefined(typeof(JsonRequiredAttribute), inherit: false) == true;
            StateMembers.Exclude(member);
            members.Add(member, new(name, null, member.Set) { IsRequired = member.IsRequired });
        }
        else if (HasJsonAttribute(member))
        {
            member.IsRequired = false;
        }
        else
        {
            type.Properties.Remove(member);
        }
    }

    /// <summary>
    /// Makes the serializer collect the values of an object's members while it reads the JSON, and leave it to
    /// <paramref name="builder"/> to set them at the end of the object.
    /// </summary>
    private void ReadThrough(ObjectBuilder builder)
    {
        foreach ((JsonPropertyInfo member, StoredMember stored) in members)
        {
            // The serializer asks for the dictionary of extension data again while it reads.
            Action<object, object?>? atOnce = member.IsExtensionData ? stored.Set : null;
            member.Set = (target, value) =>
            {
                atOnce?.Invoke(target, value);
                ReadMembers.Add(stored, value);
            };
        }

        type.OnDeserializing = ReadMembers.Begin + type.OnDeserializing;
        type.OnDeserialized = builder.Finish + type.OnDeserialized;
    }
}
