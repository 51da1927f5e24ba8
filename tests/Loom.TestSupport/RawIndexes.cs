using Loom.Store.Model;

namespace Loom.TestSupport;

/// <summary>Defines indexes without a map object, for tests of the store.</summary>
internal static class RawIndexes
{
    /// <summary>The text of one element, in a record that is an array of strings.</summary>
    public static IndexTerm Tag => new(TermKind.Read, new IndexTerm(TermKind.Element)) { Form = KeyForms.String };

    /// <summary>Returns the put that defines an index with an entry for each element of such a record.</summary>
    public static PutOperation OfTags(string map, string name, IndexTerm? value = null)
    {
        IndexDefinition index = new(name, KeyForms.String, IsUnique: false, new([value ?? Tag], new(TermKind.Record)));
        return new(new MapKeys(map).Definition(index.Id), index.Write());
    }

    /// <summary>Returns the put of a record with this many different tags.</summary>
    public static PutOperation Tagged(byte[] key, int tags) =>
        new(
            key,
            System.Text.Encoding.UTF8.GetBytes(
                $"[{string.Join(',', Enumerable.Range(0, tags).Select(tag => $"\"{tag}\""))}]"
            )
        );
}
