using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Records;
using Loom.Core.Values;

namespace Loom;

/// <summary>The serializers that come with Loom. A <see cref="LoomMap{TKey, TValue}"/> takes one of them.</summary>
/// <remarks>
/// What is put is what comes back: they refuse a value whose fields would differ after a read. The
/// <see cref="NotSupportedException"/> names the member, and nothing is applied. In a write of a map, JSON keeps the stored
/// members that the type does not know. MessagePack refuses such a write (OutdatedMap).
/// </remarks>
public static class LoomSerializer
{
    internal const string Reflects =
        "This call uses reflection. In a trimmed or native program, use a JsonSerializerContext.";

    /// <summary>
    /// Returns a System.Text.Json serializer that stores the state of an object as EF Core does: all its fields, also
    /// private ones, each under the name of its property. A read sets those fields, and runs no constructor that has
    /// parameters. Members with <c>[JsonIgnore]</c> or <c>[NotMapped]</c> are left out, and enums are stored by name. A
    /// <c>byte[]</c> or <c>ReadOnlyMemory&lt;byte&gt;</c> is stored as it is. A store without JSON options uses this
    /// one.
    /// </summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> Json<T>() => StoreJson.Of<T>(null);

    /// <summary>
    /// Returns a System.Text.Json serializer with your options, such as converters and a naming policy. They become
    /// read-only. Unless they have a context or a resolver of your own, they add to the defaults of
    /// <see cref="Json{T}()"/>, and the camel case of <c>JsonSerializerDefaults.Web</c> does not count.
    /// </summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> Json<T>(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return StoreJson.Of<T>(options);
    }

    /// <summary>
    /// Returns a System.Text.Json serializer without reflection, for trimmed and native programs. It stores only public
    /// members.
    /// </summary>
    /// <param name="type">A property of your <c>JsonSerializerContext</c>.</param>
    /// <exception cref="NotSupportedException">
    /// The context would read a record wrongly: an <c>init</c> property has a default, or a setter is not public.
    /// </exception>
    public static ILoomSerializer<T> Json<T>(JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new JsonValues<T>(ContextState.Of(type));
    }

    /// <summary>
    /// Returns a MessagePack serializer. The type needs no attributes, but those of MessagePack 4 count if it has
    /// them. For other options, implement <see cref="ILoomSerializer{T}"/>.
    /// </summary>
    [RequiresUnreferencedCode(Reflects), RequiresDynamicCode(Reflects)]
    public static ILoomSerializer<T> MessagePack<T>() =>
        new MessagePackValues<T>(
            MessagePackFormats.Options,
            MessagePackFormats.Strict,
            MessagePackFormats.StrictUnlessRemoved,
            MessagePackShapes.Of
        );
}
