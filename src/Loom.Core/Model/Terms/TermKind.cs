namespace Loom.Core.Model;

/// <summary>What a <see cref="Term"/> computes. Indexes store the names, so their meanings must never change.</summary>
/// <remarks>Unless a kind says otherwise, its result is null if an operand is null.</remarks>
internal enum TermKind
{
    /// <summary>The JSON of the whole record.</summary>
    Record,

    /// <summary>The present element of the loop whose depth is <see cref="Term.Position"/>.</summary>
    Element,

    /// <summary>The value in <see cref="Term.Value"/>.</summary>
    Constant,

    /// <summary>The part of the record's key at <see cref="Term.Position"/>.</summary>
    Key,

    /// <summary>The name of the present element of a loop over a dictionary, as a JSON string.</summary>
    ElementName,

    /// <summary>The key or the aggregate at <see cref="Term.Position"/> of a group, in a query after <c>GroupBy</c>.</summary>
    Column,

    /// <summary>A member of a JSON object, or <see cref="Term.Value"/> if the object lacks it.</summary>
    Member,

    /// <summary>A member whose default only the application knows (<see cref="Evaluator.NeedsApplication"/>).</summary>
    RequiredMember,

    /// <summary>The element of a JSON array at <see cref="Term.Position"/>, or null if the array is shorter.</summary>
    Item,

    /// <summary>Converts JSON to a value of the <see cref="Term.Form"/>, such as a date.</summary>
    Read,

    /// <summary>The stored name of an enum's value in upper case, or its digits if a number is stored.</summary>
    EnumName,

    /// <summary>The flags of a stored enum that <see cref="Term.Numbers"/> names. Other names count as 0.</summary>
    KnownFlags,

    /// <summary>The number of UTF-16 characters in a string, or of elements in a JSON array or object.</summary>
    Length,
    Lower,
    Upper,
    Trim,

    /// <summary>The property of a date, a time or a duration that has the <see cref="Term.Name"/>, such as Year.</summary>
    TimePart,

    /// <summary>Casts a number to the <see cref="Term.Form"/>, as C# does.</summary>
    Convert,
    Not,

    /// <summary>Whether the operand is one of <see cref="Term.Values"/>, which may include null. It is never null.</summary>
    In,

    /// <summary>The <c>==</c> of C#: two nulls are equal, and a NaN equals nothing.</summary>
    Equal,

    /// <summary>The <c>&lt;</c> of C#, which is false for a null or a NaN. Text is in <see cref="TextOrder"/>.</summary>
    Less,
    LessOrEqual,

    /// <summary>The sign of <see cref="string.CompareOrdinal(string, string)"/>.</summary>
    CompareOrdinal,
    Contains,
    StartsWith,
    EndsWith,

    /// <summary>The position of one string in another in UTF-16 characters, or -1.</summary>
    IndexOf,

    /// <summary>Joins two strings, of which a null counts as empty.</summary>
    Concat,
    Add,
    Subtract,
    Multiply,

    /// <summary>The <c>/</c> of C#. Where that would throw, the result is null.</summary>
    Divide,
    Remainder,
    BitAnd,
    BitOr,
    AddMonths,

    /// <summary>The first operand, or the second if the first is null.</summary>
    Coalesce,

    /// <summary>Whether all of any number of operands are true. It is never null.</summary>
    And,

    /// <summary>Whether one of any number of operands is true. It is never null.</summary>
    Or,

    /// <summary>The second operand if the first is true, and otherwise the third.</summary>
    If,

    /// <summary>A part of a string, given its start and its length. It ends early if the string does.</summary>
    Substring,

    /// <summary>A string in which each occurrence of a second one is replaced with a third.</summary>
    Replace,

    /// <summary>The date, or the time at midnight, that has a year, a month and a day.</summary>
    NewDate,

    /// <summary>
    /// This kind and the following ones are loops. Their operands are a list, a condition on its element, and a value
    /// of its element. <see cref="Term.Position"/> is the depth of the loop. A list that is null counts as empty.
    /// </summary>
    Any,
    Count,
    Sum,
    Average,
    Min,
    Max,
    First,
    Last,
}
