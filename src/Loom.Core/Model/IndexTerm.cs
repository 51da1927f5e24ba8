using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>What an <see cref="IndexTerm"/> computes. The names are stored, and their meanings must never change.</summary>
internal enum TermKind
{
    /// <summary>The JSON of the whole record.</summary>
    Record,

    /// <summary>The present element of the list in <see cref="IndexSelector.Each"/>.</summary>
    Element,

    /// <summary>The JSON in <see cref="IndexTerm.Value"/>.</summary>
    Constant,

    /// <summary>The part of the record's key at <see cref="IndexTerm.Position"/>.</summary>
    Key,

    /// <summary>A member of a JSON object, or <see cref="IndexTerm.Value"/> if the object lacks it.</summary>
    Member,

    /// <summary>A member whose default is not known. A record that lacks it gets <see cref="MapKeys.UnknownValue"/>.</summary>
    RequiredMember,

    /// <summary>The element of a JSON array at <see cref="IndexTerm.Position"/>, or null if the array is shorter.</summary>
    Item,

    /// <summary>Converts JSON to a value of the <see cref="IndexTerm.Form"/>, such as a date.</summary>
    Read,

    /// <summary>The number of UTF-16 characters in a string, or of elements in a JSON array or object.</summary>
    Length,
    Lower,
    Upper,
    Trim,
    IsNull,
    Equal,
    Less,
    LessOrEqual,
    Not,
    And,
    Or,

    /// <summary>The second operand if the first is true, and otherwise the third.</summary>
    If,

    /// <summary>The first operand, or the second if the first is null.</summary>
    Coalesce,
}

/// <summary>
/// One node of an expression over a record's key and stored JSON. It is plain data, so it has the same result in every
/// process, whichever version of the application runs there.
/// </summary>
/// <param name="Kind">What the node computes.</param>
/// <param name="Operands">The nodes from whose results it computes that.</param>
internal sealed record IndexTerm(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] TermKind Kind,
    params IndexTerm[] Operands
)
{
    /// <summary>The name that a member has in the JSON.</summary>
    public string? Name { get; init; }

    /// <summary>Whether an ASCII name also matches in another case, as it does for the application's serializer.</summary>
    public bool IgnoresCase { get; init; }

    /// <summary>The zero-based position in a key that is a tuple, or in an array.</summary>
    public int Position { get; init; }

    /// <summary>The type of the value that is read, such as <c>integer</c> (<c>KeyForms</c>).</summary>
    public string? Form { get; init; }

    /// <summary>A constant, or the default of a member.</summary>
    public JsonElement? Value { get; init; }

    /// <summary>The number of each name of an enum. Records store the names, but an index sorts by the numbers.</summary>
    public IReadOnlyDictionary<string, decimal>? Numbers { get; init; }

    /// <summary>Describes the term for people, as in <c>Lower(_.Email)</c>.</summary>
    public override string ToString()
    {
        string operands = string.Join<IndexTerm>(", ", Operands);
        return Kind switch
        {
            TermKind.Record => "_",
            TermKind.Element => "element",
            TermKind.Constant => Value?.GetRawText() ?? "null",
            TermKind.Key => $"key[{Position}]",
            TermKind.Member when Value is { } value => $"({operands}.{Name} or {value.GetRawText()})",
            TermKind.Member => $"{operands}.{Name}",
            TermKind.RequiredMember => $"{operands}.{Name}!",
            TermKind.Item => $"{operands}[{Position}]",
            TermKind.Read when Numbers is not null =>
                $"{operands} as {string.Join('|', Numbers.Select(one => $"{one.Key}={one.Value}"))}",
            TermKind.Read => operands,
            _ => $"{Kind}({operands})",
        };
    }
}
