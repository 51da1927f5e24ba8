using System.Text;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>
/// One node of an expression over a record's key and stored JSON. Indexes and queries are made of terms. A term is plain
/// data, so it has the same result in every process, whichever version of the application runs there.
/// </summary>
/// <remarks>Two terms are equal if they compute the same in the same way. That is how a query finds an index.</remarks>
/// <param name="Kind">What the node computes.</param>
/// <param name="Operands">The nodes from whose results it computes that.</param>
internal sealed record Term(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] TermKind Kind,
    params Term[] Operands
)
{
    /// <summary>How many loops over lists may lie inside each other.</summary>
    public const int MaxLoops = 8;

    /// <summary>The number of <see cref="Values"/> from which a hash set is faster than a search.</summary>
    private const int ManyValues = 8;

    private readonly HashSet<Scalar>? valueSet;

    public static Term True { get; } = Of(Scalar.Of(true));

    public static Term False { get; } = Of(Scalar.Of(false));

    /// <summary>The name that a member has in the JSON.</summary>
    public string? Name
    {
        get;
        init
        {
            field = value;
            Utf8Name = value is null ? null : Encoding.UTF8.GetBytes(value);
            HasPlainName =
                value is not null
                && !value.AsSpan().ContainsAnyExceptInRange('0', 'z')
                && !value.Contains('\\', StringComparison.Ordinal);
        }
    }

    /// <summary>Whether an ASCII name also matches in another case, as it does for the application's serializer.</summary>
    public bool IgnoresCase { get; init; }

    /// <summary>The zero-based position in a key, an array or a group, or the depth of a loop.</summary>
    public int Position { get; init; }

    /// <summary>The type of the value that is read or computed, such as <c>integer</c> (<see cref="KeyForms"/>).</summary>
    public string? Form
    {
        get;
        init
        {
            field = value;
            FormKind = Scalar.KindOf(value);
        }
    }

    /// <summary>The width of an integer result, at which it wraps around as in C#.</summary>
    public int Bits { get; init; }

    public bool IsUnsigned { get; init; }

    /// <summary>A constant, or the default of a member.</summary>
    public Scalar Value { get; init; }

    /// <summary>The constants of <see cref="TermKind.In"/>.</summary>
    public Scalar[]? Values
    {
        get;
        init
        {
            field = value;
            valueSet = value?.Length > ManyValues ? [.. value] : null;
        }
    }

    /// <summary>The number of each name of an enum. Records store the names, but enums sort by their numbers.</summary>
    public IReadOnlyDictionary<string, decimal>? Numbers { get; init; }

    /// <summary>The name of a member in C#, for advice. It is not stored, and changes no result.</summary>
    [JsonIgnore]
    public string? SourceName { get; init; }

    /// <summary>Whether C# needs <c>.Value</c> to look into a member. This too serves only advice.</summary>
    [JsonIgnore]
    public bool IsNullableInSource { get; init; }

    /// <summary>Whether a condition comes from a list of the caller, whose items may change between two pages.</summary>
    [JsonIgnore]
    public bool IsFromGivenList { get; init; }

    [JsonIgnore]
    public byte[]? Utf8Name { get; private init; }

    /// <summary>Whether JSON can write each character of the name only as itself, or as an escape that starts with u00.</summary>
    [JsonIgnore]
    public bool HasPlainName { get; private init; }

    [JsonIgnore]
    public ScalarKind FormKind { get; private init; }

    public static Term Of(Scalar constant) => new(TermKind.Constant) { Value = constant };

    /// <summary>Returns whether a term that was parsed has all that it needs. Any caller may have sent it.</summary>
    public static bool IsComplete(Term? term) =>
        term is { Operands: not null, Position: >= 0, Bits: 0 or 8 or 16 or 32 or 64 }
        && term.HasFieldsOfKind()
        && Array.TrueForAll(term.Operands, IsComplete);

    /// <summary>Returns whether a value is one of <see cref="Values"/>.</summary>
    public bool Lists(in Scalar value) => valueSet?.Contains(value) ?? Values.AsSpan().Contains(value);

    /// <summary>Returns whether this term, or one inside it, matches.</summary>
    public bool Has(Func<Term, bool> matches) => matches(this) || Array.Exists(Operands, one => one.Has(matches));

    public bool Equals(Term? other) =>
        ReferenceEquals(this, other)
        || (
            other is not null
            && (Kind, Name, IgnoresCase, Position) == (other.Kind, other.Name, other.IgnoresCase, other.Position)
            && (Form, Bits, IsUnsigned) == (other.Form, other.Bits, other.IsUnsigned)
            && Value.Equals(other.Value)
            && Values.AsSpan().SequenceEqual(other.Values)
            && Operands.AsSpan().SequenceEqual(other.Operands)
            && HasSameNumbers(other)
        );

    public override int GetHashCode() => HashCode.Combine(Kind, Name, Position, Operands.Length);

    /// <summary>Describes the term for people, as in <c>Lower(_.Email)</c>.</summary>
    public override string ToString()
    {
        string operands = string.Join<Term>(", ", Operands);
        string depth = Position == 0 ? "" : $"{Position}";
        return Kind switch
        {
            TermKind.Record => "_",
            TermKind.Element => $"element{depth}",
            TermKind.ElementName => $"name{depth}",
            TermKind.Constant => Value.ToString(),
            TermKind.Key => $"key[{Position}]",
            TermKind.Column => $"column[{Position}]",
            TermKind.Member when !Value.IsNull => $"({operands}.{Name} or {Value})",
            TermKind.Member or TermKind.TimePart => $"{operands}.{Name}",
            TermKind.RequiredMember => $"{operands}.{Name}!",
            TermKind.Item => $"{operands}[{Position}]",
            TermKind.Read or TermKind.KnownFlags when Numbers is not null =>
                $"{operands} as {string.Join('|', Numbers.Select(one => $"{one.Key}={one.Value}"))}",
            TermKind.Read => operands,
            TermKind.In => $"{operands} in [{string.Join(", ", Values ?? [])}]",
            _ => $"{Kind}({operands})",
        };
    }

    private bool HasSameNumbers(Term other) =>
        Numbers == other.Numbers || (Numbers is not null && other.Numbers?.SequenceEqual(Numbers) == true);

    private bool HasFieldsOfKind() =>
        Kind switch
        {
            TermKind.Element or TermKind.ElementName => Operands.Length == 0 && Position < MaxLoops,
            >= TermKind.Record and <= TermKind.Column => Operands.Length == 0,
            TermKind.Member or TermKind.RequiredMember or TermKind.TimePart => Operands.Length == 1 && Name is not null,
            TermKind.KnownFlags => Operands.Length == 1 && Numbers is not null,
            TermKind.In => Operands.Length == 1 && Values is not null,
            >= TermKind.Member and <= TermKind.Not => Operands.Length == 1,
            >= TermKind.Equal and <= TermKind.Coalesce => Operands.Length == 2,
            TermKind.And or TermKind.Or => true,
            >= TermKind.If and <= TermKind.NewDate => Operands.Length == 3,
            >= TermKind.Any and <= TermKind.Last => Operands.Length == 3 && Position < MaxLoops,
            _ => false,
        };
}
