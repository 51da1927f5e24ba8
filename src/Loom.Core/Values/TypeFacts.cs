namespace Loom.Store.Values;

/// <summary>Sorts types into the few kinds that storing and comparing must tell apart.</summary>
internal static class TypeFacts
{
    /// <summary>Whether a type is a number, a string, an enum, a GUID, a date or a time, or such a type that can be null.</summary>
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

    /// <summary>
    /// Whether a type belongs to .NET or to F#. Loom never stores the private fields of such a type, because they change
    /// with the runtime.
    /// </summary>
    public static bool IsOfRuntime(Type type) =>
        type.IsArray
        || type.Namespace is "System"
        || type.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true
        || type.Namespace?.StartsWith("Microsoft.FSharp.", StringComparison.Ordinal) == true;

    /// <summary>Whether a type coordinates threads, as a lock or a semaphore does. Its state is no data.</summary>
    public static bool IsLock(Type type) => type.Namespace == "System.Threading";

    /// <summary>Whether a type is made from a generic definition such as <c>typeof(List&lt;&gt;)</c>.</summary>
    public static bool Is(Type type, Type definition) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    /// <summary>The type inside a nullable value or an option of F#, or null for any other type. JSON writes only the inside.</summary>
    public static Type? OptionalOf(Type type) =>
        type is { Namespace: "Microsoft.FSharp.Core", Name: "FSharpOption`1" or "FSharpValueOption`1" }
            ? type.GenericTypeArguments[0]
            : Nullable.GetUnderlyingType(type);

    /// <summary>The name of a type for a message, without its generic arguments.</summary>
    public static string NameOf(Type type) => (OptionalOf(type) ?? type).Name.Split('`')[0];
}
