using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Checks that no other record has a value which a command newly gives to a record in a unique index (rule X6).</summary>
/// <remarks>A record may keep a value that it shares, because records can be older than the index.</remarks>
internal sealed class UniqueCheck(StagedView state)
{
    private readonly List<EntryChange> claims = [];

    // For each claimed value, by how much the command changes the number of its records.
    private readonly Dictionary<(IndexEntries Index, KeyRange Value), int> growth = [];

    private ILookup<ReadOnlyMemory<byte>, PutOperation> Puts =>
        field ??= state.IndexedPuts.ToLookup(put => put.Key, KeyEquality.Instance);

    /// <summary>Notes an entry whose value its record did not have before.</summary>
    /// <param name="entry">The new entry.</param>
    /// <param name="record">The key of its record.</param>
    /// <param name="isDefault">Whether the record lacks the indexed members.</param>
    public void Claim(in EntryChange entry, ReadOnlyMemory<byte> record, bool isDefault)
    {
        state.Meter.Charge(WorkMeter.IndexSeekBytes);

        // A writer that has not asked for the index may be an old server, which must be able to go on. So it is not stopped
        // by a build, or by the default of a member that it does not know, which all its records share.
        bool mustBeFree = (entry.Index.IsBuilt && !isDefault) || IsRequired(entry.Index, record);
        if (mustBeFree && !MapKeys.HasNull(entry.Value.Span))
        {
            claims.Add(entry);
            growth[KeyOf(entry)] = 0;
        }
    }

    /// <summary>Tests the claims against the state after the whole command. Returns the code of a refusal, or 0.</summary>
    public LoomErrorCode Run()
    {
        Count(state.Batch.Indexes.Added, 1);
        Count(state.Batch.Indexes.Ended, -1);
        if (claims.Exists(one => one.Index.Entries!.Count(one.Value.Span, EntryTree.Newest) + growth[KeyOf(one)] > 1))
        {
            return LoomErrorCode.UniqueViolation;
        }

        // A record that the build has not reached may have the same value.
        return claims.TrueForAll(one => one.Index.IsBuilt) ? 0 : LoomErrorCode.IndexNotBuilt;
    }

    private static (IndexEntries, KeyRange) KeyOf(in EntryChange entry) =>
        (entry.Index.Entries!, KeyRange.Single(entry.Value));

    private bool IsRequired(CatalogIndex index, ReadOnlyMemory<byte> record) =>
        Puts[record].Any(put => new PackedParts(put.RequiredIndexes).Contains(index.IdBytes));

    private void Count(List<EntryChange> entries, int sign)
    {
        foreach (EntryChange entry in entries)
        {
            if (entry.Index.Definition.IsUnique && growth.TryGetValue(KeyOf(entry), out int sum))
            {
                growth[KeyOf(entry)] = sum + sign;
            }
        }
    }
}
