using System.Collections;
using System.ComponentModel.DataAnnotations.Schema;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace Loom.Core.Values;

/// <summary>
/// An instance field of a type or of its base classes, with the property that shows it. The fields are the state of an
/// object: they are what the default JSON stores, and what <see cref="StateComparer"/> compares.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = KeptByProps)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = KeptByProps)]
internal sealed class StateField
{
    /// <summary>Why reflection on fields is safe in a trimmed or native program.</summary>
    public const string KeptByProps =
        "Loom.Core.targets keeps the metadata of all fields in use, and AreVisible finds out if it is missing.";

    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConditionalWeakTable<Type, StateField[]> Known = [];

    private StateField(FieldInfo field, Type owner)
    {
        Field = field;
        BareName = BareNameOf(field);
        Property = field.IsPublic
            ? null
            : FindProperty(owner, BareName)
                ?? FindProperty(owner, field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name);
        IsEvent = Array.Exists(field.DeclaringType!.GetEvents(Declared), one => one.Name == field.Name);
        IsIgnored =
            IsEvent
            || IsMarkedIgnored(field)
            || (IsShownByProperty && IsMarkedIgnored(Property) && !field.IsDefined(typeof(JsonIncludeAttribute)));
        IsOnlyHidden =
            IsIgnored
            && !IsEvent
            && IsDataOfApi
            && Find<NotMappedAttribute>() is null
            && !field.IsDefined(typeof(NonSerializedAttribute))
            && (field.IsPublic || !IsMarkedIgnored(field));
    }

    /// <summary>
    /// Whether reflection can see fields. It cannot in a native program whose compiler has removed their metadata.
    /// </summary>
    public static bool AreVisible { get; } = new Probe().IsVisible();

    public FieldInfo Field { get; }

    /// <summary>
    /// The property with the field's name, such as <c>Items</c> for <c>_items</c>, or else the one that the
    /// field's <c>[JsonPropertyName]</c> names. It is null if there is none.
    /// </summary>
    public PropertyInfo? Property { get; }

    /// <summary>The field's name without a prefix such as <c>_</c>, and without what a compiler has added.</summary>
    public string BareName { get; }

    /// <summary>The name under which a developer finds the member in the source.</summary>
    public string Name => Property?.Name ?? (Field.Name[0] == '<' ? BareName : Field.Name);

    /// <summary>Whether the compiler has made the field for an automatic property.</summary>
    public bool IsAutomatic => Field.Name.EndsWith(">k__BackingField", StringComparison.Ordinal);

    /// <summary>Whether the field holds the subscribers of an event.</summary>
    public bool IsEvent { get; }

    /// <summary>Whether an attribute or an event keeps the field out of a record.</summary>
    public bool IsIgnored { get; }

    /// <summary>
    /// Whether the field is public data that only <c>[JsonIgnore]</c> keeps out of a record. That attribute may be meant for a web
    /// API, so it does not say that the value may be lost.
    /// </summary>
    public bool IsOnlyHidden { get; }

    /// <summary>
    /// Whether the default JSON writes the field. Private locks, delegates and lazy values are not written, because JSON cannot
    /// hold them. Unlike ignored fields they are still compared, so a read must make them again.
    /// </summary>
    public bool IsStored
    {
        get
        {
            Type held = Field.FieldType;
            bool isShown =
                Field.IsPublic
                || Field.IsDefined(typeof(JsonIncludeAttribute))
                || (IsShownByProperty && Property.PropertyType == held && Property.GetMethod is { IsPublic: true });
            bool isNoData =
                (held == typeof(object) && !isShown)
                || held.IsSubclassOf(typeof(Delegate))
                || TypeFacts.IsLock(held)
                || TypeFacts.Is(held, typeof(Lazy<>));
            return !IsIgnored && !isNoData;
        }
    }

    /// <summary>
    /// Whether the property gives the field's own value, so that its attributes speak for the field. A property
    /// <c>[NotMapped] string[] Tags</c> over a field <c>string _tags</c> does not: that field is the stored form.
    /// </summary>
    [MemberNotNullWhen(true, nameof(Property))]
    public bool IsShownByProperty =>
        Property is { PropertyType: var shown }
        && (
            shown.IsAssignableFrom(Nullable.GetUnderlyingType(Field.FieldType) ?? Field.FieldType)
            || (TypeFacts.Is(Field.FieldType, typeof(Lazy<>)) && Field.FieldType.GenericTypeArguments[0] == shown)
            || (
                typeof(IEnumerable).IsAssignableFrom(shown)
                && shown.IsGenericType
                && shown.GenericTypeArguments.SequenceEqual(Field.FieldType.GenericTypeArguments)
            )
        );

    /// <summary>Whether the field is public, or lies behind a public property that is automatic, has a setter, or shows a collection.</summary>
    private bool IsDataOfApi =>
        Field.IsPublic
        || (
            IsShownByProperty
            && Property.GetMethod is { IsPublic: true } getter
            && (Property.CanWrite || IsFixedCollection || getter.IsDefined(typeof(CompilerGeneratedAttribute)))
        );

    private bool IsFixedCollection =>
        Field.IsInitOnly && Field.FieldType != typeof(string) && Field.FieldType.IsAssignableTo(typeof(IEnumerable));

    /// <summary>Returns the instance fields of a type and its base classes, those of derived classes first.</summary>
    public static StateField[] Of(Type type) =>
        Known.GetValue(type, static owner =>
            [.. Hierarchy(owner).SelectMany(FieldsOf).Select(field => new StateField(field, owner))]
        );

    /// <summary>Whether an attribute says that a member is not to be stored.</summary>
    public static bool IsMarkedIgnored(MemberInfo member) =>
        member.GetCustomAttribute<JsonIgnoreAttribute>(inherit: false) is { Condition: JsonIgnoreCondition.Always }
        || member.IsDefined(typeof(NotMappedAttribute))
        || member.IsDefined(typeof(NonSerializedAttribute));

    /// <summary>
    /// Returns an attribute of the field, or else of the property that returns the field's value, or null if neither
    /// has it.
    /// </summary>
    public T? Find<T>()
        where T : Attribute =>
        Field.GetCustomAttribute<T>() ?? (IsShownByProperty ? Property.GetCustomAttribute<T>() : null);

    private static FieldInfo[] FieldsOf(Type type) => type.GetFields(Declared);

    private static IEnumerable<Type> Hierarchy(Type type)
    {
        for (Type? own = type; own is not null; own = own.BaseType)
        {
            yield return own;
        }
    }

    /// <summary>
    /// Returns a field's name without prefixes and compiler marks. C# names the field of a property
    /// <c>&lt;Total&gt;k__BackingField</c>, and F# names it <c>Total@</c>.
    /// </summary>
    private static string BareNameOf(FieldInfo field) =>
        field.Name switch
        {
            string name when field.IsPublic => name,
            ['<', .. string rest] when rest.LastIndexOf('>') is > 0 and int end => rest[..end],
            ['m', '_', _, ..] => field.Name[2..],
            string name => name.TrimStart('_').TrimEnd('@') is { Length: > 0 } bare ? bare : name,
        };

    /// <summary>
    /// Returns the property that has this field's name, such as <c>Items</c> for <c>_items</c>, or null. An override
    /// replaces the property that is declared beside the field, but a property that only hides it does not.
    /// </summary>
    private PropertyInfo? FindProperty(Type owner, string? name)
    {
        PropertyInfo? beside = PropertyIn(Field.DeclaringType!, name);
        return beside is null || beside.GetMethod is { IsVirtual: true, IsFinal: false }
            ? Hierarchy(owner).Select(type => PropertyIn(type, name)).FirstOrDefault(property => property is not null)
            : beside;
    }

    private static PropertyInfo? PropertyIn(Type type, string? name) =>
        type.GetProperties(Declared)
            .Where(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Where(one => one.GetIndexParameters().Length == 0)
            .MaxBy(one => one.Name == name);

    /// <summary>
    /// Tests whether reflection can see a field that only code uses, as the fields of an application's types are.
    /// </summary>
    private sealed class Probe
    {
        private int uses;

        public bool IsVisible()
        {
            uses++;
            try
            {
                return Read(this) is int seen && seen == uses;
            }
            catch (Exception hidden) when (hidden is NotSupportedException or MemberAccessException)
            {
                return false;
            }
        }

        // The parameter hides the type from the compiler, which would otherwise keep its fields for this very call.
        [MethodImpl(MethodImplOptions.NoInlining)]
        private static object? Read(object probe) => FieldsOf(probe.GetType()).FirstOrDefault()?.GetValue(probe);
    }
}
