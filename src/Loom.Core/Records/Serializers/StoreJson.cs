using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Finds and caches the serializer for a type, by the JSON options of a store. Bytes are always stored as they are.
/// </summary>
internal static class StoreJson
{
    private const string OnlyWithReflection = "The trimmer removes this branch where JSON may not use reflection.";

    /// <summary>
    /// Returns the serializer for a key outside of a map. There a string is stored as its UTF-8 bytes, so that other
    /// clients and the configuration read what the caller wrote.
    /// </summary>
    public static ILoomSerializer<T> OfPlainKey<T>(ILoomStore store) =>
        Text.Instance as ILoomSerializer<T>
        ?? (Known<T>.MayBeText ? new TextOrJson<T>(store.JsonOptions) : Of<T>(store.JsonOptions));

    /// <summary>Returns the JSON serializer for a type, or the one that copies bytes.</summary>
    /// <param name="options">The options, which become read-only, or null for the defaults.</param>
    /// <exception cref="NotSupportedException">The program has no reflection, and the options do not know the
    /// type.</exception>
    public static ILoomSerializer<T> Of<T>(JsonSerializerOptions? options) =>
        RawBytes<T>.Instance
        ?? (options is null ? Known<T>.Default ??= Make<T>(null) : Known<T>.ByOptions.GetValue(options, Make<T>));

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = OnlyWithReflection)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = OnlyWithReflection)]
    private static JsonValues<T> Make<T>(JsonSerializerOptions? options)
    {
        if (JsonSerializer.IsReflectionEnabledByDefault)
        {
            if (options is null)
            {
                JsonTypeInfo<T> byDefault = Find<T>(JsonDefaults.Options)!;
                return new JsonValues<T>(byDefault, PlainValues.For(byDefault))
                {
                    OnlyCopiesFields = PlainValues.AreReadAsStored(byDefault),
                };
            }

            options = JsonDefaults.Extend(options);
        }

        if (options?.TypeInfoResolver is not null && Find<T>(options) is { } type)
        {
            return new JsonValues<T>(ContextState.Of(type));
        }

        string cause = JsonSerializer.IsReflectionEnabledByDefault
            ? ""
            : " This program needs a context because PublishAot or PublishTrimmed is on, as the former is by default in a file-based app.";
        throw new NotSupportedException(
            $"The JSON options of the store do not know the type {typeof(T).Name}. Nothing was applied. Add the type to a JsonSerializerContext. Then set JsonOptions in the store's options to the Options of that context.{cause}"
        );
    }

    private static JsonTypeInfo<T>? Find<T>(JsonSerializerOptions options)
    {
        try
        {
            options.MakeReadOnly();
            return options.TryGetTypeInfo(typeof(T), out JsonTypeInfo? type) ? (JsonTypeInfo<T>)type : null;
        }
        catch (Exception invalid) when (invalid is InvalidOperationException or ArgumentException)
        {
            throw ValueErrors.Refuse(
                $"{TypeFacts.NameOf(typeof(T))} cannot be stored as JSON: {invalid.Message}",
                "Only if the field or property that holds this need not be stored, mark it with [JsonIgnore].",
                invalid
            );
        }
    }

    private static class Known<T>
    {
        public static readonly ConditionalWeakTable<JsonSerializerOptions, ILoomSerializer<T>> ByOptions = [];

        public static readonly bool MayBeText = typeof(T).IsAssignableFrom(typeof(string));

        public static ILoomSerializer<T>? Default { get; set; }
    }

    /// <summary>
    /// The serializer for a static type that may hold a string, such as <see cref="object"/>. The value itself decides
    /// the format, so that a string is stored as text however the caller's variable is declared. A plain key has no
    /// type of its own, so a reader may ask for the value's real type.
    /// </summary>
    private sealed class TextOrJson<T>(JsonSerializerOptions? options) : ILoomSerializer<T>, ITestsItself
    {
        public byte[] Serialize(T value) =>
            value switch
            {
                string text => KeyText.Strict.GetBytes(text),
                byte[] bytes => [.. bytes],
                ReadOnlyMemory<byte> bytes => bytes.ToArray(),
                Memory<byte> bytes => bytes.ToArray(),
                ArraySegment<byte> bytes => [.. bytes],
                _ when typeof(T) == typeof(object) => ((JsonValues<T>)Of<T>(options)).SerializeAsItsType(value!),
                _ => Of<T>(options).Serialize(value),
            };

        public T Deserialize(ReadOnlyMemory<byte> bytes)
        {
            try
            {
                return Of<T>(options).Deserialize(bytes);
            }
            catch (Exception notJson) when (notJson is JsonException or NotSupportedException)
            {
                return (T)(object)KeyText.Strict.GetString(bytes.Span);
            }
        }
    }

    private sealed class Text : ILoomSerializer<string>, ITestsItself
    {
        public static readonly object Instance = new Text();

        public byte[] Serialize(string value) => KeyText.Strict.GetBytes(value);

        public string Deserialize(ReadOnlyMemory<byte> bytes) => KeyText.Strict.GetString(bytes.Span);
    }
}
