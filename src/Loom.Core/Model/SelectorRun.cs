using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Loom.Core.Model;

/// <summary>
/// Tests one step of a selector against the application's own code, such as a converter. It throws if they disagree.
/// </summary>
/// <param name="operand">The JSON that the step has read.</param>
/// <param name="result">What the step has made of it.</param>
internal delegate void TermCheck(JsonElement operand, object? result);

/// <summary>Computes the values that one record has in an index, from its id and its JSON alone.</summary>
/// <remarks>
/// Null passes through members and functions, as if each dot were <c>?.</c>, which C# does not allow in an expression.
/// Apply runs this on every replica, so the result and the charges depend on nothing but the arguments (rule T4).
/// It throws if the JSON has another shape than the selector expects, or if the selector is malformed.
/// </remarks>
/// <param name="id">The record's key as text.</param>
/// <param name="record">The record's JSON.</param>
/// <param name="checks">The tests of single terms. They can refuse a record, but never change its values.</param>
internal sealed class SelectorRun(
    string id,
    JsonElement record,
    IReadOnlyDictionary<IndexTerm, TermCheck>? checks = null
)
{
    /// <summary>The charge for one term, in the bytes of rule S12.</summary>
    private const int TermBytes = 64;

    /// <summary>The charge for passing one member or element.</summary>
    private const int StepBytes = 8;

    /// <summary>The length of the longest JSON escape of one byte.</summary>
    private const int EscapeBytes = 6;

    private JsonElement element;
    private bool lacksMember;
    private bool hasUsedDefault;

    /// <summary>Is told the work of each step, in bytes. It may throw to end the run.</summary>
    public Action<long>? Charge { get; init; }

    /// <summary>Whether each part of the indexed values has come from the default of a missing member.</summary>
    public bool HasOnlyDefaults { get; private set; } = true;

    /// <summary>Parses a stored record, which may have a version mark, and up to 64 levels.</summary>
    /// <exception cref="JsonException">It is no such JSON.</exception>
    public static JsonDocument Parse(ReadOnlyMemory<byte> stored)
    {
        ReadOnlyMemory<byte> json = RecordVersion.Split(stored).Value;
        return Utf8.IsValid(json.Span)
            ? JsonDocument.Parse(json, new() { MaxDepth = 64 })
            : throw new JsonException("The value is not UTF-8.");
    }

    /// <summary>Returns the record's indexed values, each once, or else <see cref="MapKeys.UnknownValue"/>.</summary>
    public ReadOnlyMemory<byte>[] ValuesOf(IndexSelector selector)
    {
        ReadOnlyMemory<byte>[] values = Select(selector);
        return lacksMember ? [MapKeys.UnknownValue] : values;
    }

    private ReadOnlyMemory<byte>[] Select(IndexSelector selector)
    {
        if (selector.Each is null)
        {
            return TextOf(selector) is { } text ? [Bytes.Strict.GetBytes(text)] : [];
        }

        List<string?> texts = [];
        foreach (JsonElement next in Evaluate(selector.Each) is JsonElement list ? ElementsOf(list) : [])
        {
            element = next;
            texts.Add(TextOf(selector));
        }

        return [.. texts.OfType<string>().Distinct().Select(text => Bytes.Strict.GetBytes(text))];
    }

    private static IEnumerable<JsonElement> ElementsOf(JsonElement list) =>
        list.ValueKind == JsonValueKind.Object
            ? list.EnumerateObject().Select(member => member.Value)
            : list.EnumerateArray();

    private static JsonElement? OrNull(JsonElement? json) => json is { ValueKind: JsonValueKind.Null } ? null : json;

    /// <summary>Computes a term that has one operand, which is not null.</summary>
    private object? Apply(IndexTerm term, object operand) =>
        (term.Kind, operand) switch
        {
            (TermKind.Member or TermKind.RequiredMember, JsonElement json) => OrNull(MemberOf(json, term)),
            (TermKind.Item, JsonElement json) => term.Position < json.GetArrayLength()
                ? OrNull(json[term.Position])
                : null,
            (TermKind.Read, JsonElement json) => SelectorValues.FromJson(term, json),
            (TermKind.Length, JsonElement json) => (Int128)(
                json.ValueKind == JsonValueKind.Object ? json.GetPropertyCount() : json.GetArrayLength()
            ),
            (TermKind.Length, string text) => (Int128)text.Length,
            (TermKind.Lower, string text) => FixedUnicode.ToLower(text),
            (TermKind.Upper, string text) => FixedUnicode.ToUpper(text),
            (TermKind.Trim, string text) => FixedUnicode.Trim(text),
            (TermKind.Not, bool flag) => !flag,
            _ => throw new ArgumentOutOfRangeException(nameof(term)),
        };

    private string? TextOf(IndexSelector selector)
    {
        Charge?.Invoke(TermBytes);
        if (selector.Where is { } condition && !Holds(condition))
        {
            return null;
        }

        if (selector.Parts is [var only])
        {
            return EvaluatePart(only) is { } value ? SelectorValues.ToText(value) : null;
        }

        return string.Join(KeyPart.Separator, selector.Parts.Select(part => SelectorValues.ToText(EvaluatePart(part))));
    }

    private object? EvaluatePart(IndexTerm part)
    {
        hasUsedDefault = false;
        object? value = Evaluate(part);
        HasOnlyDefaults &= hasUsedDefault;
        return value;
    }

    private object? Evaluate(IndexTerm term)
    {
        Charge?.Invoke(TermBytes + (term.Kind == TermKind.Key ? StepBytes * id.Length : 0));
        return Compute(term);
    }

    private object? Compute(IndexTerm term) =>
        (term.Kind, term.Operands) switch
        {
            (TermKind.Record, []) => OrNull(record),
            (TermKind.Element, []) => OrNull(element),
            (TermKind.Constant, []) => OrNull(term.Value),
            (TermKind.Key, []) => SelectorValues.FromKey(term, id),
            (TermKind.IsNull, [var only]) => Evaluate(only) is null,
            (_, [var only]) => Evaluate(only) is { } operand ? ApplyChecked(term, operand) : null,
            (TermKind.Equal, [var left, var right]) => AreEqual(left, right),
            (TermKind.Less, [var left, var right]) => SelectorValues.Compare(Evaluate(left), Evaluate(right)) < 0,
            (TermKind.LessOrEqual, [var left, var right]) => SelectorValues.Compare(Evaluate(left), Evaluate(right))
                <= 0,
            (TermKind.And, [var left, var right]) => Holds(left) && Holds(right),
            (TermKind.Or, [var left, var right]) => Holds(left) || Holds(right),
            (TermKind.Coalesce, [var left, var right]) => Evaluate(left) ?? Evaluate(right),
            (TermKind.If, [var condition, var then, var otherwise]) => Evaluate(Holds(condition) ? then : otherwise),
            _ => throw new ArgumentOutOfRangeException(nameof(term)),
        };

    private bool Holds(IndexTerm condition) => Evaluate(condition) is true;

    private bool AreEqual(IndexTerm left, IndexTerm right)
    {
        object? one = Evaluate(left);
        object? other = Evaluate(right);
        return (one is null && other is null) || SelectorValues.Compare(one, other) == 0;
    }

    private object? ApplyChecked(IndexTerm term, object operand)
    {
        Charge?.Invoke(CostOf(term, operand));
        object? result = Apply(term, operand);
        checks?.GetValueOrDefault(term)?.Invoke((JsonElement)operand, result);
        return result;
    }

    /// <summary>Returns the work of a term with one operand, as far as it grows with that operand.</summary>
    private static long CostOf(IndexTerm term, object operand) =>
        (term.Kind, operand) switch
        {
            (TermKind.Member or TermKind.RequiredMember, JsonElement json) => (1L + json.GetPropertyCount())
                * (StepBytes + term.Name!.Length),
            (TermKind.Item, JsonElement json) => (long)StepBytes * Math.Clamp(term.Position, 0, json.GetArrayLength()),
            (TermKind.Read, JsonElement json) => JsonMarshal.GetRawUtf8Value(json).Length
                * (4L + (term.Numbers?.Count ?? 0)),
            (TermKind.Lower or TermKind.Upper, string text) when !Ascii.IsValid(text) => (long)TermBytes * text.Length,
            (_, string text) => 2L * text.Length,
            _ => 0,
        };

    /// <summary>Returns a member or its default. Of two members with one name the last counts, as in a read.</summary>
    private JsonElement? MemberOf(JsonElement owner, IndexTerm term)
    {
        byte[] name = Encoding.UTF8.GetBytes(term.Name!);
        JsonElement? found = null;
        foreach (JsonProperty member in owner.EnumerateObject())
        {
            // A name that is too long to match is not unescaped, because that work was not charged.
            ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8PropertyName(member);
            if (
                raw.Length <= EscapeBytes * name.Length
                && (member.NameEquals(name) || (term.IgnoresCase && Ascii.EqualsIgnoreCase(raw, name)))
            )
            {
                found = member.Value;
            }
        }

        lacksMember |= found is null && term.Kind == TermKind.RequiredMember;
        hasUsedDefault |= found is null && term.Value is not null;
        return found ?? term.Value;
    }
}
