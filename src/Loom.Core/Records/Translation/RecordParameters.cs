using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>The parameters that stand for one record of a map, in all expressions of its queries and indexes.</summary>
/// <param name="key">The type of the map's keys.</param>
/// <param name="value">The type of its values.</param>
/// <param name="contract">How the values are serialized, or null if they are no plain JSON.</param>
internal sealed class RecordParameters(Type key, Type value, JsonTypeInfo? contract)
{
    public ParameterExpression Key { get; } = Expression.Parameter(key, "key");

    public ParameterExpression Value { get; } = Expression.Parameter(value, "record");

    /// <summary>The revision of the record. A query can return it, but no term can read it.</summary>
    public ParameterExpression Revision { get; } = Expression.Parameter(typeof(Revision), "record.Revision");

    public JsonTypeInfo? Contract => contract;

    /// <summary>The derived types of the map's class, or null if its values are no objects.</summary>
    public KnownTypes? KnownTypes =>
        contract is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: var derived }
            ? new(
                derived?.TypeDiscriminatorPropertyName ?? "$type",
                [.. derived?.DerivedTypes.Select(one => $"{one.TypeDiscriminator}") ?? []]
            )
            : null;

    /// <summary>The term that reads each part of the key.</summary>
    public Term[] KeyParts { get; } =
    [
        .. PartTypesOf(key)
            .Select(
                (part, i) =>
                    new Term(TermKind.Key) { Position = i, Form = new KeyPartFormat(part, isIndexed: false).Form }
            ),
    ];

    /// <summary>Whether a sort by the key gives the order of the stored keys. Text in a key is in the order of its bytes.</summary>
    public bool KeysSortAsStored { get; } =
        PartTypesOf(key)
            .All(part => part.Name == "Ulid" || new KeyPartFormat(part, isIndexed: false).Form != KeyForms.String);

    /// <summary>Returns the body of a lambda that takes the record's value, or its key and its value.</summary>
    public Expression BodyOf(LambdaExpression lambda) =>
        lambda.Parameters.Count == 2 ? Lambdas.Apply(lambda, Key, Value) : Lambdas.Apply(lambda, Value);

    private static Type[] PartTypesOf(Type key) => KeyFormat.IsTuple(key) ? key.GenericTypeArguments : [key];
}
