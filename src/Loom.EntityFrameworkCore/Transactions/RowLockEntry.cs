using System.Text;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>The place of one transaction in the queue for a lock. It is the key <c>loom/rows/DATABASE/SPACE/ID/OWNER</c>.</summary>
/// <param name="Lock">The lock.</param>
/// <param name="Owner">The random name of the transaction.</param>
/// <param name="Revision">The revision that created the key. Of two entries whose locks overlap, the older goes first.</param>
internal readonly record struct RowLockEntry(RowLock Lock, string Owner, long Revision)
{
    /// <summary>Up to this many locks in one space are looked up one by one. For more, the whole space is read.</summary>
    private const int MaxLookups = 32;

    public static KeyRange AllOf(LoomDatabase database) => KeyRange.Prefix(RootOf(database));

    /// <summary>Returns ranges that hold all entries which overlap with these locks.</summary>
    public static IEnumerable<KeyRange> RangesOf(LoomDatabase database, IEnumerable<RowLock> locks)
    {
        foreach (IGrouping<string, RowLock> space in locks.GroupBy(one => one.Space))
        {
            string prefix = $"{RootOf(database)}{space.Key}/";
            if (space.Count() > MaxLookups || space.Any(one => one.Id == RowLock.Whole))
            {
                yield return KeyRange.Prefix(prefix);
                continue;
            }

            foreach (
                string id in space.Select(one => one.Id).Concat(space.First().IsClaim ? [] : [RowLock.Whole]).Distinct()
            )
            {
                yield return KeyRange.Prefix($"{prefix}{id}/");
            }
        }
    }

    public static List<RowLockEntry> Read(IEnumerable<KeyRange> ranges, Func<RangeQuery, RangeResult> read)
    {
        List<RowLockEntry> entries = [];
        foreach (KeyValue pair in ranges.SelectMany(range => read(new(range) { KeysOnly = true }).KeyValues))
        {
            if (Encoding.UTF8.GetString(pair.Key.Span).Split('/') is [_, _, _, [_, ..] space, var id, var owner])
            {
                entries.Add(new(new(space, id), owner, pair.ModRevision.Number));
            }
        }

        return entries;
    }

    public byte[] KeyIn(LoomDatabase database) =>
        Encoding.UTF8.GetBytes($"{RootOf(database)}{Lock.Space}/{Lock.Id}/{Owner}");

    private static string RootOf(LoomDatabase database) => $"{Backlog.Prefix}rows/{database.Name}/";
}
