using System.Text.Json;
using System.Text.Unicode;

namespace Loom.Core.Model;

/// <summary>Computes the values that a record has in an index, from its id and its JSON alone.</summary>
/// <param name="evaluator">Computes the terms. It is charged for all work.</param>
internal sealed class SelectorRun(Evaluator evaluator)
{
    /// <summary>The charge for encoding one byte of text outside of ASCII, which looks each letter up in tables.</summary>
    private const int FoldBytes = 64;

    /// <summary>Whether each part of the last values has come from the default of a missing member.</summary>
    public bool HasOnlyDefaults { get; private set; }

    /// <summary>Returns a run on one stored record (<see cref="Load"/>).</summary>
    public static SelectorRun On(
        ReadOnlyMemory<byte> id,
        ReadOnlyMemory<byte> stored,
        IReadOnlyDictionary<Term, TermCheck>? checks = null
    )
    {
        SelectorRun run = new(new() { Checks = checks });
        run.Load(id, stored);
        return run;
    }

    /// <summary>Moves to a stored record, which may have a version mark, and JSON of up to 64 levels.</summary>
    /// <exception cref="JsonException">It is no such JSON.</exception>
    public void Load(ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> stored)
    {
        ReadOnlyMemory<byte> json = RecordVersion.Split(stored).Value;
        if (!Utf8.IsValid(json.Span))
        {
            throw new JsonException("The value is not UTF-8.");
        }

        // The evaluator does not validate, and an index must not accept a record that no application can read.
        for (Utf8JsonReader reader = new(json.Span); reader.Read(); )
        {
            reader.Skip();
        }

        evaluator.Load(id, json);
    }

    /// <summary>Returns the record's indexed values, each once, or else <see cref="MapKeys.UnknownValue"/>.</summary>
    public ReadOnlyMemory<byte>[] ValuesOf(IndexSelector selector)
    {
        HasOnlyDefaults = true;
        evaluator.NeedsApplication = false;
        ReadOnlyMemory<byte>[] values =
            selector.Each is not null ? ValuesOfList(selector)
            : ValueOf(selector) is { } value ? [value]
            : [];
        return evaluator.NeedsApplication ? [MapKeys.UnknownValue] : values;
    }

    private ReadOnlyMemory<byte>[] ValuesOfList(IndexSelector selector)
    {
        SortedSet<ReadOnlyMemory<byte>> values = new(ByteOrder.Instance);
        evaluator.ForEach(selector.Each!, AddValue);
        return [.. values];

        void AddValue()
        {
            if (ValueOf(selector) is { } value)
            {
                values.Add(value);
            }
        }
    }

    private byte[]? ValueOf(IndexSelector selector)
    {
        if (selector.Where is { } condition && !evaluator.Holds(condition))
        {
            return null;
        }

        byte[] value = PartOf(selector.Parts[0]);
        for (int i = 1; i < selector.Parts.Length; i++)
        {
            byte[] part = PartOf(selector.Parts[i]);
            evaluator.Charge?.Invoke(value.Length);
            value = [.. value, 0, .. part];
        }

        return value;
    }

    private byte[] PartOf(Term part)
    {
        evaluator.HasUsedDefault = false;
        Scalar value = evaluator.Evaluate(part);
        HasOnlyDefaults &= evaluator.HasUsedDefault;
        evaluator.Charge?.Invoke(
            FoldBytes + ((long)value.Length * (System.Text.Ascii.IsValid(value.Bytes) ? 4 : FoldBytes))
        );
        return StoredScalars.WriteIndexed(value);
    }
}
