using System.Collections.Immutable;
using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// The entries that uncommitted writes will make in one index. The store changes entries only at the commit, so a query
/// inside a transaction takes the entries of the written records from here (rule X7).
/// </summary>
/// <remarks>
/// It is immutable, because a query must not see the writes that are made while it runs. The next query builds on the
/// last value, so each write is looked at once, however many queries follow it.
/// </remarks>
/// <param name="Keys">The map.</param>
/// <param name="Index">The id of the index. With null, the key of each record is its only entry.</param>
/// <param name="Definition">The definition of that index.</param>
internal sealed record WrittenEntries(MapKeys Keys, string? Index = null, IndexDefinition? Definition = null)
{
    /// <summary>How many writes of its list this value includes, or -1 if one of them was not known yet.</summary>
    public int Position { get; init; }

    /// <summary>The entries that the written records have now.</summary>
    public SortedKeys Added { get; private init; } = SortedKeys.Empty;

    /// <summary>The entries that the written records have in the store, without those of <see cref="Unread"/>.</summary>
    public SortedKeys Removed { get; private init; } = SortedKeys.Empty;

    /// <summary>The keys of the written records whose entries in the store no count has needed yet.</summary>
    public ImmutableList<KeyRange> Unread { get; private init; } = [];

    /// <summary>Whether each written record is known by its key, with its new entries.</summary>
    public bool NamesAllRecords => DeletedRanges.IsEmpty && Unindexed.IsEmpty;

    /// <summary>The keys of the records whose last put keeps or increments the stored value, so that it must be read.</summary>
    public ImmutableHashSet<KeyRange> Unindexed { get; private init; } = [];

    /// <summary>Whether no record of the map was written.</summary>
    public bool IsEmpty => ByRecord.IsEmpty && NamesAllRecords;

    private ImmutableDictionary<KeyRange, byte[][]> ByRecord { get; init; } =
        ImmutableDictionary<KeyRange, byte[][]>.Empty;

    private ImmutableList<KeyRange> DeletedRanges { get; init; } = [];

    /// <summary>Returns whether the stored entries of a record are outdated, because it was put or deleted.</summary>
    public bool Replaces(KeyRange record) =>
        ByRecord.ContainsKey(record) || DeletedRanges.Exists(range => range.Contains(record.Start.Span));

    /// <summary>Returns the entries after further puts and deletes of the map's records.</summary>
    public WrittenEntries After(Operation[] writes) =>
        writes.Aggregate(this, static (entries, write) => entries.After(write));

    /// <summary>Returns the entries after a record has got these entries in place of all that it had.</summary>
    public WrittenEntries With(KeyRange record, byte[][] entries) =>
        this with
        {
            Added = Added.Except(ByRecord.GetValueOrDefault(record, [])).Union(entries),
            ByRecord = ByRecord.SetItem(record, entries),
            Unindexed = Unindexed.Remove(record),
            Unread = ByRecord.ContainsKey(record) ? Unread : Unread.Add(record),
        };

    /// <summary>Returns a copy that knows the stored entries of all records of <see cref="Unread"/>.</summary>
    public WrittenEntries WithRemoved(byte[][] entries) => this with { Removed = Removed.Union(entries), Unread = [] };

    /// <summary>Returns the keys of the entries that the store makes for a record. A value that it refuses has none.</summary>
    public byte[][] EntriesOf(ReadOnlyMemory<byte> record, ReadOnlyMemory<byte> stored)
    {
        ReadOnlyMemory<byte> id = Keys.IdOf(record);
        return Definition is null
            ? [record.ToArray()]
            : Array.ConvertAll(Definition.ValuesOf(id.Span, stored, out _), value =>
                Keys.Entry(Index!, value.Span, id.Span)
            );
    }

    private WrittenEntries After(Operation write) =>
        write is PutOperation put ? AfterPut(put) : AfterDelete(((DeleteOperation)write).Range);

    private WrittenEntries AfterPut(PutOperation put)
    {
        KeyRange record = KeyRange.Single(put.Key);
        if (Index is null || !(put.KeepValue || put.Adds))
        {
            return With(record, EntriesOf(put.Key, put.Value));
        }

        return this with
        {
            Added = Added.Except(ByRecord.GetValueOrDefault(record, [])),
            ByRecord = ByRecord.Remove(record),
            Unindexed = Unindexed.Add(record),
        };
    }

    private WrittenEntries AfterDelete(KeyRange range)
    {
        if (range.IsSingle)
        {
            return With(range, []);
        }

        WrittenEntries after = this with { DeletedRanges = DeletedRanges.Add(range) };
        foreach (KeyRange record in ByRecord.Keys.Concat(Unindexed).Where(key => range.Contains(key.Start.Span)))
        {
            after = after.With(record, []);
        }

        return after;
    }
}
