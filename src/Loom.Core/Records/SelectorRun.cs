using System.Text.Json;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Tests one step of a selector against the application's own code, such as a converter. It throws if they disagree.
/// </summary>
/// <param name="operand">The JSON that the step has read.</param>
/// <param name="result">What the step has made of it.</param>
internal delegate void TermCheck(JsonElement operand, object? result);

/// <summary>Computes the values that one record has in an index, from its id and its JSON alone.</summary>
/// <remarks>
/// Null passes through members and functions, as if each dot were <c>?.</c>, which C# does not allow in an expression.
/// JSON of another shape than the selector expects throws <see cref="InvalidOperationException"/>,
/// <see cref="FormatException"/> or <see cref="OverflowException"/>.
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
    private JsonElement element;

    /// <summary>Returns the record's indexed values, each once.</summary>
    /// <exception cref="KeyNotFoundException">The record lacks a member whose default is not known.</exception>
    public ReadOnlyMemory<byte>[] ValuesOf(IndexSelector selector)
    {
        if (selector.Each is null)
        {
            return TextOf(selector) is { } text ? [KeyText.Bytes(text)] : [];
        }

        List<string?> texts = [];
        foreach (JsonElement next in Evaluate(selector.Each) is JsonElement list ? ElementsOf(list) : [])
        {
            element = next;
            texts.Add(TextOf(selector));
        }

        return [.. texts.OfType<string>().Distinct().Select(KeyText.Bytes)];
    }

    private static IEnumerable<JsonElement> ElementsOf(JsonElement list) =>
        list.ValueKind == JsonValueKind.Object
            ? list.EnumerateObject().Select(member => member.Value)
            : list.EnumerateArray();

    private static JsonElement? OrNull(JsonElement? json) => json is { ValueKind: JsonValueKind.Null } ? null : json;

    /// <summary>Computes a term that has one operand, which is not null.</summary>
    private static object? Apply(IndexTerm term, object operand) =>
        (term.Kind, operand) switch
        {
            (TermKind.Member, JsonElement json) => OrNull(
                json.TryGetProperty(term.Name!, out JsonElement member) ? member : term.Value
            ),
            (TermKind.RequiredMember, JsonElement json) => json.TryGetProperty(term.Name!, out JsonElement member)
                ? OrNull(member)
                : throw new KeyNotFoundException($"The JSON lacks the member {term.Name}."),
            (TermKind.Item, JsonElement json) => term.Position < json.GetArrayLength()
                ? OrNull(json[term.Position])
                : null,
            (TermKind.Read, JsonElement json) => SelectorValues.FromJson(term, json),
            (TermKind.Length, JsonElement json) => (Int128)ElementsOf(json).Count(),
            (TermKind.Length, string text) => (Int128)text.Length,
            (TermKind.Lower, string text) => FixedUnicode.ToLower(text),
            (TermKind.Upper, string text) => FixedUnicode.ToUpper(text),
            (TermKind.Trim, string text) => FixedUnicode.Trim(text),
            (TermKind.Not, bool flag) => !flag,
            _ => throw new ArgumentOutOfRangeException(nameof(term)),
        };

    private string? TextOf(IndexSelector selector)
    {
        if (selector.Where is { } condition && !Holds(condition))
        {
            return null;
        }

        if (selector.Parts is [var only])
        {
            return Evaluate(only) is { } value ? SelectorValues.ToText(value) : null;
        }

        return string.Join(KeyFormat.Separator, selector.Parts.Select(part => SelectorValues.ToText(Evaluate(part))));
    }

    private object? Evaluate(IndexTerm term) =>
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
        object? result = Apply(term, operand);
        checks?.GetValueOrDefault(term)?.Invoke((JsonElement)operand, result);
        return result;
    }
}
