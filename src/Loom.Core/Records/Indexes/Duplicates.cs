using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Finds records that share a value of a unique index. The store refuses a write that would create such a duplicate,
/// but records may be older than the index, or than the indexed member.
/// </summary>
internal static class Duplicates
{
    /// <summary>
    /// The search stops at this many duplicate records. With more, the index is hardly meant to be unique.
    /// </summary>
    public const int MaxRecords = 100_000;

    private const int FirstStep = 1024;

    /// <summary>
    /// Returns the ids of the records that share a value, as one array for each such value. One pass over the index is
    /// enough, because the entries of a value are adjacent.
    /// </summary>
    public static async Task<List<string[]>> FindAsync(
        ILoomStore store,
        MapKeys keys,
        StoredIndex index,
        CancellationToken ct
    )
    {
        if (index.Duplicates == 0)
        {
            return [];
        }

        KeyRange entries = keys.Entries(index.Id);
        Revision at = await store.ReadBarrierAsync(ct).ConfigureAwait(false);
        List<string[]> groups = [];
        List<string> owners = [];
        ReadOnlyMemory<byte> value = default;
        int listed = 0;
        RangeQuery first = new(entries)
        {
            Revision = at,
            Limit = FirstStep,
            KeysOnly = true,
            Source = RangeSource.IndexAsIs,
        };
        await foreach (KeyValue entry in Scan.PairsAsync(new(store), first, ct).ConfigureAwait(false))
        {
            (ReadOnlyMemory<byte> next, ReadOnlyMemory<byte> id) = index.Definition.Split(entry.Key);
            if (!next.Span.SequenceEqual(value.Span) || MapKeys.HasNull(next.Span))
            {
                EndGroup();
            }

            value = next;
            owners.Add(KeyText.Of(id));
            if (listed + owners.Count >= MaxRecords)
            {
                break;
            }
        }

        EndGroup();
        return groups;

        void EndGroup()
        {
            if (owners.Count > 1)
            {
                groups.Add([.. owners]);
                listed += owners.Count;
            }

            owners.Clear();
        }
    }
}
