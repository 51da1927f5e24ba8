using Loom.Core.Model;

namespace Loom.TestSupport;

/// <summary>Defines indexes without a map object, for tests of the store.</summary>
internal static class RawIndexes
{
    /// <summary>The text of one element, in a record that is an array of strings.</summary>
    public static Term Tag => new(TermKind.Read, new Term(TermKind.Element)) { Form = KeyForms.String };

    /// <summary>Returns the operation that defines an index with an entry for each element of such a record.</summary>
    public static IndexOperation OfTags(string map, string name, Term? value = null)
    {
        IndexDefinition index = new(name, KeyForms.String, IsUnique: false, new([value ?? Tag], new(TermKind.Record)));
        return IndexOperation.Define(new(map), index);
    }

    /// <summary>Returns the put of a record with this many different tags.</summary>
    public static PutOperation Tagged(byte[] key, int tags) =>
        new(
            key,
            System.Text.Encoding.UTF8.GetBytes(
                $"[{string.Join(',', Enumerable.Range(0, tags).Select(tag => $"\"{tag}\""))}]"
            )
        );

    /// <summary>Changes the catalog of a store.</summary>
    public static Task ApplyAsync(this ILoomStore store, params IndexOperation[] changes) =>
        store.TransactAsync(new([], changes, []));

    /// <summary>Returns the indexes that a replica has for a map.</summary>
    public static StoredIndex[] IndexesOf(this ILoomLocalStore store, string map) =>
        StoredIndex.ReadAll(store.Range(StoredIndex.Query(new MapKeys(map).Records)));

    /// <summary>Returns the query for the positions of all entries of an index, whether that is built or not.</summary>
    public static RangeQuery EntriesOf(string map, string index) =>
        new(new MapKeys(map).Entries(index)) { Source = RangeSource.IndexAsIs, KeysOnly = true };
}
