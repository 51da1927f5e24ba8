using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Model;

namespace Loom.Store.Typed;

/// <summary>
/// The values of keys outside of a map. Text and bytes stay as they are, so that other clients and the configuration
/// read what the caller wrote. All else is JSON. The payload of a job differs in that its text is JSON, too.
/// </summary>
internal sealed class PlainValues : ILoomSerializer<string>
{
    private static readonly PlainValues Text = new();

    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ILoomSerializer<T> Of<T>() => Own<T>() ?? OfJob<T>();

    public static ILoomSerializer<T> Of<T>(JsonTypeInfo<T> type) => Own<T>() ?? OfJob(type);

    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ILoomSerializer<T> OfJob<T>() =>
        RawBytes<T>.OrBase64 is { } bytes && typeof(T) != typeof(byte[]) && typeof(T) != typeof(ReadOnlyMemory<byte>)
            ? bytes
            : LoomSerializer.Json<T>();

    /// <summary>A converter of the caller's own keeps its format.</summary>
    public static ILoomSerializer<T> OfJob<T>(JsonTypeInfo<T> type) =>
        RawBytes<T>.OrBase64 is { } bytes && type?.Options.Converters.Any(own => own.CanConvert(typeof(T))) == false
            ? bytes
            : LoomSerializer.Json(type!);

    public byte[] Serialize(string value) => Bytes.OfText(value);

    public string Deserialize(ReadOnlyMemory<byte> bytes) =>
        Bytes.Unquote(bytes.Span) ?? Bytes.Strict.GetString(bytes.Span);

    private static ILoomSerializer<T>? Own<T>() =>
        typeof(T) == typeof(Memory<byte>) ? RawBytes<T>.Exact : Text as ILoomSerializer<T>;
}
