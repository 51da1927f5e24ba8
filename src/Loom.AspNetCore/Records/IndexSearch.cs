using System.Text;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>Looks records up in one index by a value that a person has written, for <c>loom map find</c> and the dashboard.</summary>
internal sealed class IndexSearch(MapKeys map, StoredIndex index)
{
    private const int FirstPageRecords = 256;
    private const int MaxNamedRecords = 5;

    /// <summary>Returns the query for the records that have a value, or a tuple that begins with these parts.</summary>
    /// <exception cref="IndexValueException">The text is no value of this index.</exception>
    public RangeQuery QueryFor(string value, Revision revision) =>
        new(map.Entries(index.Id, StoredValue(index.Definition, value)))
        {
            // An operator who looks for a damaged record needs the partial result. DescribeUnknownAsync says what it lacks.
            Source = index.UnknownRecords > 0 ? RangeSource.IndexAsIs : RangeSource.Index,
            Revision = revision,
            Limit = FirstPageRecords,
        };

    /// <summary>Streams the records of a query, each with its position in the index, at which a later query can start.</summary>
    public IAsyncEnumerable<(ReadOnlyMemory<byte> Position, KeyValue Record)> ReadAsync(
        ILoomStore store,
        RangeQuery query,
        CancellationToken token
    ) =>
        Scan.PairsAsync(new(store), query, token)
            .Select(entry => (entry.Key, entry with { Key = map.Record(IdOf(entry)) }));

    /// <summary>Says for which records the index has no value and what to do, or returns null if it has one for all.</summary>
    public async Task<string?> DescribeUnknownAsync(ILoomStore store, CancellationToken token)
    {
        if (index.UnknownRecords == 0)
        {
            return null;
        }

        RangeQuery query = new(map.Unknown(index.Id))
        {
            Source = RangeSource.IndexAsIs,
            KeysOnly = true,
            Limit = MaxNamedRecords,
        };
        RangeResult first = await store.RangeAsync(query, ReadConsistency.Local, token);
        string ids = string.Join(" and ", first.KeyValues.Select(entry => RecordKeyText.Show(IdOf(entry))));
        return $"{index.UnknownRecords} records lack an indexed member whose default only the application knows, or cannot be indexed, such as {ids}. Give each a valid value for that member with loom map put, or delete it with loom map del";
    }

    private ReadOnlySpan<byte> IdOf(KeyValue entry) => index.Definition.Split(entry.Key).Id.Span;

    /// <summary>
    /// Encodes a value that the user has written as the index stores it. The index's definition names the type of each
    /// part, so the text is not ambiguous.
    /// </summary>
    private static byte[] StoredValue(IndexDefinition index, string text)
    {
        string[] forms = index.Type.Split(", ");
        if (forms is [string form])
        {
            return StoredPart(index, form, text);
        }

        List<KeyWord> words;
        try
        {
            words = KeyWords.Split(text);
        }
        catch (FormatException broken)
        {
            throw new IndexValueException(
                $"in the value {text}, {broken.Message}",
                "write a tuple like this: \"Doe, Ann\",42"
            );
        }

        return words.Count > forms.Length
            ? throw new IndexValueException(
                $"the value has {words.Count} parts, and the index {index.Name} has {forms.Length} ({index.Type})",
                "put a part with a comma into double quotes: \"Doe, Ann\",42"
            )
            : KeyWords.Join(
                words.Select(
                    (word, i) =>
                        word is { IsQuoted: false, Text: "null" }
                            ? Encoding.UTF8.GetBytes(KeyPart.Null)
                            : StoredPart(index, forms[i], word.Text)
                )
            );
    }

    private static byte[] StoredPart(IndexDefinition index, string form, string text) =>
        Encoding.UTF8.GetBytes(
            KeyPartText.Parse(form, text)
                ?? throw new IndexValueException(
                    $"'{text}' is no {form}, which the index {index.Name} has there",
                    $"write it like this: {KeyPartText.Example(form)}"
                )
        );
}
