using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;

namespace Loom.Store;

/// <summary>The serializers that come with Loom. A <see cref="LoomMap{TKey, TValue}"/> takes one of them.</summary>
public static class LoomSerializer
{
    internal const string Reflects =
        "This call uses reflection. In a trimmed or native program, pass the JsonTypeInfo of a JsonSerializerContext.";

    /// <summary>
    /// System.Text.Json with public fields. Constructor parameters without a default are required. A <c>byte[]</c> or
    /// <c>ReadOnlyMemory&lt;byte&gt;</c> is stored as it is. Calls that name no serializer use this one.
    /// </summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> Json<T>() =>
        Default<T>.Serializer ??= new RawBytes() as ILoomSerializer<T> ?? Json<T>(DefaultOptions());

    /// <summary>System.Text.Json with your options. They become read-only.</summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> Json<T>(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.MakeReadOnly(populateMissingResolver: true);
        return Json((JsonTypeInfo<T>)options.GetTypeInfo(typeof(T)));
    }

    /// <summary>System.Text.Json without reflection, for trimmed and native programs.</summary>
    /// <param name="type">A property of your <c>JsonSerializerContext</c>.</param>
    public static ILoomSerializer<T> Json<T>(JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new JsonValues<T>(type);
    }

    /// <summary>
    /// MessagePack. The type must be public. It needs no attributes; those of MessagePack 2 count if it has them.
    /// For other options, implement <see cref="ILoomSerializer{T}"/>.
    /// </summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> MessagePack<T>() => new MessagePackValues<T>();

    private static JsonSerializerOptions? defaultOptions;

    // Without fields, a tuple would be stored as {} and its contents lost. Without required parameters, a record of
    // another type would be read as an empty one, and an update would write that over it.
    private static JsonSerializerOptions DefaultOptions() =>
        defaultOptions ??= new() { IncludeFields = true, RespectRequiredConstructorParameters = true };

    private static class Default<T>
    {
        public static ILoomSerializer<T>? Serializer { get; set; }
    }
}
