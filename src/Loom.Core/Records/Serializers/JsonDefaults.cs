using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Provides the JSON options for calls that name no serializer. They store each object by its fields.
/// </summary>
[RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
internal static class JsonDefaults
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Extended = [];

    // Without fields, a tuple would be stored as {} and its contents lost.
    public static JsonSerializerOptions Options =>
        field ??= new()
        {
            // Stores Zoë as it is, so that grep finds it. A record is data, and is never placed into HTML unescaped.
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            IncludeFields = true,
            Converters = { new EnumNames() },
            TypeInfoResolver = new StateResolver([]),
        };

    /// <summary>
    /// Returns an application's options, added to Loom's defaults. Options with a
    /// context or with another resolver stay as they are, so that they act the same in a native program.
    /// </summary>
    public static JsonSerializerOptions Extend(JsonSerializerOptions options)
    {
        options.MakeReadOnly(populateMissingResolver: true);
        return options.TypeInfoResolver?.GetType() != typeof(DefaultJsonTypeInfoResolver)
            ? options
            : Extended.GetValue(options, AddToDefaults);
    }

    /// <summary>Returns Loom's defaults with all that an application has set. Its converters come first, and so win.</summary>
    private static JsonSerializerOptions AddToDefaults(JsonSerializerOptions own) =>
        new(own)
        {
            Encoder = own.Encoder ?? Options.Encoder,
            IncludeFields = true,
            PropertyNamingPolicy = HasWebDefaults(own) ? null : own.PropertyNamingPolicy,
            Converters = { new EnumNames() },
            TypeInfoResolver = new StateResolver(((DefaultJsonTypeInfoResolver)own.TypeInfoResolver!).Modifiers),
        };

    /// <summary>
    /// Returns whether options have the three settings of <see cref="JsonSerializerDefaults.Web"/>. Applications share those with
    /// their HTTP endpoints, and their camel case would hide each member from a service without them.
    /// </summary>
    private static bool HasWebDefaults(JsonSerializerOptions options) =>
        options.PropertyNamingPolicy == JsonNamingPolicy.CamelCase
        && options.PropertyNameCaseInsensitive
        && options.NumberHandling.HasFlag(JsonNumberHandling.AllowReadingFromString);

    /// <summary>
    /// Writes enums by name, and reads both names and numbers. An enum that names its own converter keeps it.
    /// </summary>
    [RequiresDynamicCode(LoomSerializer.Reflects)]
    private sealed class EnumNames : JsonConverterFactory
    {
        private readonly JsonStringEnumConverter names = new();

        public override bool CanConvert(Type typeToConvert) =>
            typeToConvert.IsEnum && !typeToConvert.IsDefined(typeof(JsonConverterAttribute), inherit: false);

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            names.CreateConverter(typeToConvert, options);
    }
}
