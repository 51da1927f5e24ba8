using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>What a piece of a lambda stands for, while <see cref="TermTranslator"/> translates it.</summary>
internal abstract record Operand;

/// <summary>A place in the record's JSON, with the serializer's description of what is stored there.</summary>
internal sealed record JsonOperand(Term Term, JsonTypeInfo Contract) : Operand
{
    /// <summary>The type that is stored, without <see cref="Nullable{T}"/>.</summary>
    public Type Type => Nullable.GetUnderlyingType(Contract.Type) ?? Contract.Type;

    /// <summary>The serializer's description of <see cref="Type"/>.</summary>
    public JsonTypeInfo Inner => Type == Contract.Type ? Contract : Contract.Options.GetTypeInfo(Type);

    /// <summary>After a cast to a derived type, the description of the base type as which the object is read. Otherwise null.</summary>
    public JsonTypeInfo? Base { get; init; }

    /// <summary>Returns the comparer that a set or a dictionary has after a read. It is null for the default one.</summary>
    public Func<object?>? Comparer { get; init; }
}

/// <summary>A single value, such as a string or a number.</summary>
internal sealed record ValueOperand(Term Term) : Operand;

/// <summary>A tuple that the lambda creates, a key that is a tuple, or the key and the value of a dictionary's entry.</summary>
internal sealed record TupleOperand(Operand[] Parts) : Operand;

/// <summary>A record whose stored bytes Loom cannot look into, because they are no plain JSON.</summary>
internal sealed record OpaqueOperand : Operand;

/// <summary>The elements of a stored list, after any calls of <c>Where</c> and <c>Select</c>.</summary>
/// <param name="List">The list.</param>
/// <param name="Depth">The depth of the loop over it.</param>
/// <param name="Condition">What an element must meet.</param>
/// <param name="Element">What has become of each element.</param>
internal sealed record Sequence(Term List, int Depth, Term Condition, Operand Element)
{
    /// <summary>Whether repetitions must be left out, which only a loop that does not count can ignore.</summary>
    public bool IsDistinct { get; init; }

    /// <summary>The comparer with which the collection itself looks for an element, if it is still that collection.</summary>
    public Func<object?>? Comparer { get; init; }

    public Term Loop(TermKind kind, Term value) => new(kind, List, Condition, value) { Position = Depth };
}
