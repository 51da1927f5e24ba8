using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>What a piece of an index's lambda stands for, while <see cref="SelectorTranslator"/> translates it.</summary>
internal abstract record SelectorOperand;

/// <summary>A place in the record's JSON, with the serializer's description of what is stored there.</summary>
internal sealed record JsonOperand(IndexTerm Term, JsonTypeInfo Contract) : SelectorOperand
{
    /// <summary>The type that is stored, without <see cref="Nullable{T}"/>.</summary>
    public Type Type => Nullable.GetUnderlyingType(Contract.Type) ?? Contract.Type;

    /// <summary>The serializer's description of <see cref="Type"/>.</summary>
    public JsonTypeInfo Inner => Type == Contract.Type ? Contract : Contract.Options.GetTypeInfo(Type);
}

/// <summary>A single value, such as a string or a number.</summary>
internal sealed record ValueOperand(IndexTerm Term) : SelectorOperand;

/// <summary>A tuple that the lambda creates, or a key that is a tuple.</summary>
internal sealed record TupleOperand(SelectorOperand[] Parts) : SelectorOperand;
