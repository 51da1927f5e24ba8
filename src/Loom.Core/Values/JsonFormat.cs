using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Adapts System.Text.Json to the round-trip test of a value.</summary>
/// <param name="writtenAs">The metadata that writes a value.</param>
/// <param name="readAs">The metadata that reads it back. It differs only for a plain key whose value is passed as an
/// object.</param>
/// <param name="isPlain">Returns true for a value that needs no test (<see cref="PlainValues"/>). If it is null, all
/// values are tested.</param>
internal sealed class JsonFormat(JsonTypeInfo writtenAs, JsonTypeInfo readAs, Func<object, bool>? isPlain = null)
    : ValueFormat(readAs.Type)
{
    public override string FixOfMember =>
        readAs.Options.TypeInfoResolver is StateResolver
            ? "Let no converter, callback or ignore condition change it. If Loom cannot store it, as a lock or a Lazy, give the class a parameterless constructor, which may be private, and set it there or in an initializer."
            : "A JsonSerializerContext sets only public properties. Give it a public getter, and a public setter or a parameter in a [JsonConstructor], which must not change the value. A public field needs IncludeFields.";

    public override string FixOfType =>
        "Give the property a [JsonConverter], or keep its value in a string or in a type of your own."
        + (readAs.Options.IncludeFields ? "" : " A tuple needs IncludeFields.");

    public override string FixOfDerived(string baseType, string derived) =>
        $"Mark {baseType} with [JsonDerivedType(typeof({derived}), \"{derived}\")].";

    public override bool HasConverter(Type type) =>
        readAs.Options.TryGetTypeInfo(type, out JsonTypeInfo? info) && info.Kind == JsonTypeInfoKind.None;

    public override IEnumerable<Type> DerivedTypesOf(Type type) =>
        readAs.Options.TryGetTypeInfo(type, out JsonTypeInfo? info) && info.PolymorphismOptions is { } derived
            ? derived.DerivedTypes.Select(one => one.DerivedType)
            : [];

    /// <summary>
    /// Returns whether a value is so simple that its JSON need not be read back and compared
    /// (<see cref="PlainValues"/>). Bytes with U+FFFD are always read back, because the writer puts that character in
    /// the place of half a surrogate pair.
    /// </summary>
    public override bool IsCertain(object value, byte[] bytes) =>
        isPlain is not null
        && isPlain(value)
        && bytes.AsSpan().IndexOf("\\uFFFD"u8) < 0
        && bytes.AsSpan().IndexOf("\uFFFD"u8) < 0;

    /// <summary>
    /// Deserializes JSON. If that fails, it clears the members that <see cref="ReadMembers"/> has collected on this
    /// thread.
    /// </summary>
    public static object? Read(ReadOnlySpan<byte> json, JsonTypeInfo type)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type);
        }
        catch
        {
            ReadMembers.Clear();
            throw;
        }
    }

    protected override byte[] Write(object value) => JsonSerializer.SerializeToUtf8Bytes(value, writtenAs);

    protected override object? Read(byte[] bytes) => Read(bytes, readAs);

    protected override Loss Explain(object value, Exception exception) =>
        JsonFaults.Locate(readAs, value, exception, []);
}
