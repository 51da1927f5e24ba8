using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Refuses unions and type classifiers, for which the serializer's metadata does not say which type reads an object.</summary>
/// <remarks>
/// Such a value may pass the round-trip test. But shapes, queries and the keeping of unknown properties all find the type of a
/// stored object by its discriminator. Without that, an older version would drop the new property of a case in silence.
/// </remarks>
internal static class UnnamedCases
{
    /// <summary>Checks a type and all types in it. A type or a property with its own converter is trusted.</summary>
    /// <exception cref="NotSupportedException">One of them is a union, or has a type classifier.</exception>
    public static void Refuse(JsonMemberNames? names)
    {
        foreach (JsonTypeInfo type in names?.AllTypes().Select(one => one.Type) ?? [])
        {
            string name = TypeFacts.NameOf(type.Type);
            if (type.Kind == JsonTypeInfoKind.Union)
            {
                throw ValueErrors.Refuse(
                    $"{name} is a union, and its JSON does not name its case, so another version of your application could read it wrongly",
                    "Use a closed record with [JsonPolymorphic(InferClosedTypePolymorphism = true)], and derive a record from it for each case. Or give the union a [JsonConverter]."
                );
            }

            if (TypeFacts.IsUnionOfFSharp(type))
            {
                throw ValueErrors.Refuse(
                    $"{name} is a union of F#, and Loom cannot see the properties of its cases",
                    "Give it a [<JsonConverter>], or use an enum or a record with options."
                );
            }

            if (type.TypeClassifier is not null)
            {
                throw ValueErrors.Refuse(
                    $"{name} has a type classifier, so Loom cannot tell which derived type a stored object has",
                    "Remove the classifier, and give each derived type a name in its [JsonDerivedType]."
                );
            }
        }
    }
}
