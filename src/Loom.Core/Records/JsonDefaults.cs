using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Store.Records;

/// <summary>The options of the calls that name no serializer. They read back as much of a type as reflection can.</summary>
[RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
internal static class JsonDefaults
{
    // Without fields, a tuple would be stored as {} and its contents lost. Without required parameters, a record of
    // another type would be read as an empty one, and an update would write that over it.
    public static JsonSerializerOptions Options =>
        field ??= new()
        {
            // Stores Zoë as it is, so that grep finds it. A record is data, and is never placed into HTML unescaped.
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            IncludeFields = true,
            RespectRequiredConstructorParameters = true,
            Converters = { new EnumNames() },
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { AddSetters } },
        };

    private static void AddSetters(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo member in type.Properties)
        {
            // A collection that is populated keeps its instance, as its attribute asks.
            if (
                member is { Get: not null, Set: null }
                && (member.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling)
                    != JsonObjectCreationHandling.Populate
            )
            {
                member.Set = SetterOf(member.AttributeProvider);
            }
        }
    }

    private static Action<object, object?>? SetterOf(ICustomAttributeProvider? member) =>
        member switch
        {
            FieldInfo readOnly => readOnly.SetValue,
            PropertyInfo { SetMethod: not null } hidden => hidden.SetValue,
            PropertyInfo property
                when property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", LostMembers.Declared)
                    is { } backing => backing.SetValue,
            _ => null,
        };

    /// <summary>Writes names, and reads names and numbers. An enum that names its own converter keeps it.</summary>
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
