using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Records;

namespace Loom;

/// <summary>The serializers that come with Loom. A <see cref="LoomMap{TKey, TValue}"/> takes one of them.</summary>
/// <remarks>
/// They refuse to write a value that they would not read back whole. The <see cref="NotSupportedException"/> names the
/// member or the derived type, and nothing is applied. In an update, JSON keeps the stored members that the type does
/// not know. MessagePack refuses such an update (OutdatedMap).
/// </remarks>
public static class LoomSerializer
{
    internal const string Reflects =
        "This call uses reflection. In a trimmed or native program, use a JsonSerializerContext.";

    /// <summary>
    /// System.Text.Json with public fields and the names of enums. It also sets properties whose setter is private or
    /// missing. Constructor parameters without a default are required. A <c>byte[]</c> or
    /// <c>ReadOnlyMemory&lt;byte&gt;</c> is stored as it is. A store without JSON options uses this one.
    /// </summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> Json<T>() => StoreJson.Of<T>(null);

    /// <summary>System.Text.Json with your options. They become read-only.</summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> Json<T>(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return StoreJson.Of<T>(options);
    }

    /// <summary>System.Text.Json without reflection, for trimmed and native programs.</summary>
    /// <param name="type">A property of your <c>JsonSerializerContext</c>.</param>
    /// <exception cref="NotSupportedException">An <c>init</c> property has a default, which a context would ignore.</exception>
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
    public static ILoomSerializer<T> MessagePack<T>() =>
        new MessagePackValues<T>(MessagePackFormats.Options, MessagePackFormats.Strict);
}
