using System.Collections.Immutable;
using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Replica;

/// <summary>Finds a write that would change the rows of a table of EF Core past the table's rules (rule X10).</summary>
/// <remarks>
/// A writer that keeps those rules says so with a condition on the table's key <see cref="MapKeys.Table"/>. The condition
/// covers both branches of its transaction, and all that is nested in them. Each condition and each operation costs a few
/// binary searches, however many tables a range spans.
/// </remarks>
/// <param name="tables">The value of <see cref="Catalog.Tables"/>.</param>
internal struct TableGuard(ImmutableSortedSet<ReadOnlyMemory<byte>> tables)
{
    // The positions in 'tables' of those on which the enclosing transactions have a condition, in ascending order.
    private List<int>? permitted;

    /// <summary>Returns the name of a table that the command must not write, or no bytes if there is none.</summary>
    public static ReadOnlyMemory<byte> FindRefused(Command command, Catalog catalog)
    {
        if (catalog.Tables.IsEmpty)
        {
            return default;
        }

        TableGuard guard = new(catalog.Tables);
        if (WritesOf(command) is not { } writes || guard.Find(writes) is not { } position)
        {
            return default;
        }

        ReadOnlyMemory<byte> records = catalog.Tables[position];
        _ = MapKeys.PartOf(records.Span, out int nameLength);
        return records[..nameLength];
    }

    /// <summary>Returns whether some catalog could refuse the command, as far as the form of its keys tells.</summary>
    public static bool MayWriteTable(Command command) => WritesOf(command)?.Written().Exists(MayHaveRows) == true;

    private static Transaction? WritesOf(Command command) =>
        command switch
        {
            PutCommand put => new([], [put.Put], []),
            DeleteCommand delete => new([], [delete.Delete], []),
            TransactionCommand own => own.Transaction,

            // No row has a lease, and an import needs a store without keys.
            LeaseGrantCommand
            or LeaseRevokeCommand
            or LeaseRenewCommand
            or LeaseExpireCommand
            or CompactCommand
            or AlarmCommand
            or AuthCommand
            or AuthenticateCommand
            or AuditNoteCommand
            or ImportStep
            or TokenUseCommand => null,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static bool MayHaveRows(KeyRange range) =>
        !range.IsSingle
        || (
            MapKeys.PartOf(range.Start.Span, out int nameLength) == MapPart.Record
            && MapKeys.MayBeTable(range.Start.Span[..nameLength])
        );

    /// <summary>Turns the result of a binary search into the number of smaller items.</summary>
    private static int CountBefore(int found) => found < 0 ? ~found : found;

    private int? Find(Transaction transaction)
    {
        List<int>? added = null;
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            if (
                transaction.Compares[i] is { Source: RangeSource.Keys, Range: { IsSingle: true } key }
                && MapKeys.OfTableKey(key.Start) is { } map
                && tables.IndexOf(map.Record([])) is >= 0 and int table
                && (permitted ??= []).BinarySearch(table) is < 0 and int place
            )
            {
                permitted.Insert(~place, table);
                (added ??= []).Add(table);
            }
        }

        int? refused = Find(transaction.Success) ?? Find(transaction.Failure);
        for (int i = 0; i < added?.Count; i++)
        {
            permitted!.RemoveAt(permitted.BinarySearch(added[i]));
        }

        return refused;
    }

    private int? Find(IReadOnlyList<Operation> branch)
    {
        int? refused = null;
        for (int i = 0; refused is null && i < branch.Count; i++)
        {
            refused = branch[i] switch
            {
                PutOperation put => Find(KeyRange.Single(put.Key)),
                DeleteOperation delete => Find(delete.Range),
                NestedOperation nested => Find(nested.Transaction),
                _ => null,
            };
        }

        return refused;
    }

    private readonly int? Find(KeyRange written)
    {
        (int first, int end) = TablesIn(written);
        if (first >= end || PermittedBefore(end) - PermittedBefore(first) == end - first)
        {
            return null;
        }

        while (permitted?.BinarySearch(first) >= 0)
        {
            first++;
        }

        return first;
    }

    /// <summary>Returns the positions of the tables whose records a range overlaps. The end is not included.</summary>
    private readonly (int First, int End) TablesIn(KeyRange range)
    {
        int around = MapKeys.RecordPrefixOf(range.Start) is { IsEmpty: false } prefix ? tables.IndexOf(prefix) : -1;
        if (range.IsSingle)
        {
            return around < 0 ? default : (around, around + 1);
        }

        int first = around < 0 ? CountBefore(tables.IndexOf(range.Start)) : around;
        int end = range.IsOpenEnded() ? tables.Count : CountBefore(tables.IndexOf(range.End));
        return range.IsEmpty() ? default : (first, end);
    }

    private readonly int PermittedBefore(int table) =>
        permitted is null ? 0 : CountBefore(permitted.BinarySearch(table));
}
