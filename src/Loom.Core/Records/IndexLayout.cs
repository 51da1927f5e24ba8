namespace Loom.Store.Records;

/// <summary>
/// The entries of one index. The key of an entry is the indexed value, followed by the record's id unless the index is
/// unique. Its value is the record's id, and its lease is the record's lease.
/// </summary>
/// <param name="Name">The name of the index.</param>
/// <param name="Prefix">What the keys of all entries begin with.</param>
/// <param name="IsUnique">Two records cannot have the same value.</param>
/// <param name="Type">What the stored definition says about the form of the entries.</param>
/// <param name="Select">The indexed values of a record as text.</param>
internal sealed record IndexLayout<TValue>(
    string Name,
    string Prefix,
    bool IsUnique,
    string Type,
    Func<TValue, IEnumerable<string>> Select
)
{
    public StoredIndex Stored(long build) => new(Name, Type, build);

    public string[] EntriesOf(string id, TValue value) =>
        [.. Select(value).Distinct().Select(text => Prefix + text + KeyFormat.Separator + (IsUnique ? "" : id))];

    /// <summary>
    /// The entries of a stored record. The record may be older than the index, and make the selector throw. That must
    /// not stop the write that mends it. Null: the selector has thrown.
    /// </summary>
    public string[]? EntriesOfStored(string id, TValue value)
    {
        try
        {
            return EntriesOf(id, value);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }
}
