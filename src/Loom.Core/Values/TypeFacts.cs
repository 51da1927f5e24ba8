using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Sorts types into the few kinds that storing and comparing must tell apart.</summary>
internal static class TypeFacts
{
    private static readonly ConditionalWeakTable<Type, FieldInfo[]> KnownInstances = [];

    /// <summary>
    /// Whether a type is a number, a string, an enum, a GUID, a date or a time, or such a type that can be null.
    /// </summary>
    public static bool IsScalar(Type type)
    {
        Type inner = Nullable.GetUnderlyingType(type) ?? type;
        return Type.GetTypeCode(inner) is not (TypeCode.Object or TypeCode.DBNull)
            || inner == typeof(Guid)
            || inner == typeof(DateTimeOffset)
            || inner == typeof(DateOnly)
            || inner == typeof(TimeOnly)
            || inner == typeof(TimeSpan);
    }

    /// <summary>Whether a type is one of the built-in numbers, and no enum.</summary>
    public static bool IsNumber(Type type) =>
        !type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal;

    /// <summary>Returns <c>default</c> of a type.</summary>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2067",
        Justification = "The serializer boxes this struct, so it exists."
    )]
    public static object? ZeroOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null
            ? RuntimeHelpers.GetUninitializedObject(type)
            : null;

    /// <summary>
    /// Whether a type belongs to .NET or to F#. Loom never stores the private fields of such a type, because they
    /// change with the runtime.
    /// </summary>
    public static bool IsOfRuntime(Type type) =>
        type.IsArray
        || type.Namespace is "System"
        || type.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true
        || type.Namespace?.StartsWith("Microsoft.FSharp.", StringComparison.Ordinal) == true;

    /// <summary>Whether the serializer writes a type as a union of F#. Its metadata calls that an object, and lists no cases.</summary>
    public static bool IsUnionOfFSharp(JsonTypeInfo type) =>
        type.Kind == JsonTypeInfoKind.Object
        && !IsOfRuntime(type.Type)
        && (IsMarkedAsUnion(type.Type) || IsMarkedAsUnion(type.Type.BaseType));

    /// <summary>The compiler of F# marks a union with <c>[CompilationMapping(SourceConstructFlags.SumType)]</c>.</summary>
    private static bool IsMarkedAsUnion(Type? type)
    {
        const int KindMask = 31;
        const int SumType = 1;
        return type is not null
            && type.CustomAttributes.Any(one =>
                one.AttributeType.FullName == "Microsoft.FSharp.Core.CompilationMappingAttribute"
                && one.ConstructorArguments is [{ Value: int flags }, ..]
                && (flags & KindMask) == SumType
            );
    }

    /// <summary>Whether a type coordinates threads, as a lock or a semaphore does. Its state is no data.</summary>
    public static bool IsLock(Type type) => type.Namespace == "System.Threading";

    /// <summary>
    /// Returns the static instances of a class that stands in for an enum, as with <c>Priority.Low</c> and
    /// <c>Priority.High</c>, if it has no <c>Equals</c>. Code compares with these by reference, which is false for a
    /// copy. For other types the array is empty.
    /// </summary>
    public static FieldInfo[] InstancesOf(Type type) => KnownInstances.GetValue(type, FindInstances);

    /// <summary>Returns the objects that a type keeps of itself in static fields, such as <c>ImmutableList.Empty</c>.</summary>
    public static object?[] ConstantsOf(Type type) =>
        Array.ConvertAll(ConstantFieldsOf(type), field => field.GetValue(null));

    /// <summary>
    /// Whether two objects of a type with the same state are equal, as two numbers or two records are.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = StateField.KeptByProps)]
    public static bool IsComparedByValue(Type type) =>
        type.IsValueType || type == typeof(string) || type.GetMethod("<Clone>$") is not null;

    /// <summary>Whether a type is made from a generic definition such as <c>typeof(List&lt;&gt;)</c>.</summary>
    public static bool Is(Type type, Type definition) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    /// <summary>
    /// Returns the type inside a nullable value or an option of F#, or null for any other type. JSON writes only the
    /// inner value.
    /// </summary>
    public static Type? OptionalOf(Type type) =>
        type is { Namespace: "Microsoft.FSharp.Core", Name: "FSharpOption`1" or "FSharpValueOption`1" }
            ? type.GenericTypeArguments[0]
            : Nullable.GetUnderlyingType(type);

    /// <summary>The name of a type for a message, without its generic arguments.</summary>
    public static string NameOf(Type type) => (OptionalOf(type) ?? type).Name.Split('`')[0];

    /// <summary>
    /// Computes <see cref="InstancesOf"/>. A single static instance, such as <c>Settings.Default</c>, does not count,
    /// because it is mostly a start value that no code compares with.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = StateField.KeptByProps)]
    private static FieldInfo[] FindInstances(Type type)
    {
        FieldInfo[] instances = ConstantFieldsOf(type);
        bool equalsByReference = type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType == typeof(object);
        return instances.Length > 1 && equalsByReference ? instances : [];
    }

    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = StateField.KeptByProps)]
    private static FieldInfo[] ConstantFieldsOf(Type type)
    {
        const BindingFlags Statics =
            BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.FlattenHierarchy;
        return Array.FindAll(type.GetFields(Statics), one =>
            one.IsInitOnly && one.FieldType != typeof(object) && one.FieldType.IsAssignableFrom(type)
        );
    }
}
