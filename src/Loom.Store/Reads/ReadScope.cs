using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Reads;

/// <summary>
/// The keys on which the result of a linearizable read depends. With a read lease, the read waits only for the writes
/// under way that may change one of them (G7). The default scope is the whole state, with leases, users and members.
/// </summary>
internal readonly struct ReadScope
{
    /// <summary>A command with more ranges than this counts as a write of all keys. That bounds the work of a read.</summary>
    private const int MaxWrittenRanges = 64;

    private static readonly KeyRange[] AllKeys = [KeyRange.All];

    private readonly KeyRange one;
    private readonly IReadOnlyList<KeyRange>? many;

    public ReadScope(KeyRange range) => one = range;

    public ReadScope(IReadOnlyList<KeyRange> ranges) => many = ranges;

    private bool IsWholeState => many is null && one.Start.IsEmpty;

    /// <param name="query">The read.</param>
    /// <param name="applied">The revision of this replica. Any write may be the one that makes a later revision.</param>
    public static ReadScope Of(RangeQuery query, long applied) => new(RangeOf(query, applied));

    /// <inheritdoc cref="Of(RangeQuery, long)"/>
    public static ReadScope Of(Transaction query, long applied)
    {
        List<KeyRange> ranges = [];
        AddRead(query, applied, ranges);

        // A transaction that reads no key asks for the revision alone.
        return new ReadScope(ranges.Count == 0 ? AllKeys : ranges);
    }

    /// <summary>The newest entry that a read by this lease must wait for; 0: it waits for none.</summary>
    public long IndexBy(ReadLease lease) =>
        !IsWholeState ? lease.IndexFor(this, static (entry, scope) => scope.Overlaps(WrittenBy(entry)))
        : lease.Index > lease.Applied ? lease.Index
        : 0;

    private static KeyRange RangeOf(RangeQuery query, long applied) =>
        query.Revision.Number > applied ? KeyRange.All : query.Range;

    private static void AddRead(Transaction transaction, long applied, List<KeyRange> ranges)
    {
        ranges.AddRange(transaction.Compares.Select(compare => compare.Range));
        foreach (Operation operation in transaction.Success.Concat(transaction.Failure))
        {
            if (operation is NestedOperation nested)
            {
                AddRead(nested.Transaction, applied, ranges);
            }
            else if (operation is not ConflictOperation)
            {
                ranges.Add(operation is RangeOperation read ? RangeOf(read.Query, applied) : KeyRange.All);
            }
        }
    }

    private static KeyRange[] WrittenBy(PendingEntry entry)
    {
        if (entry.Summary is not KeyRange[] written)
        {
            try
            {
                written = WrittenBy(CommandReader.Decode(entry.Payload));
            }
            catch (CommandFormatException)
            {
                // The applier decides what becomes of this entry.
                written = AllKeys;
            }

            entry.Summary = written;
        }

        return written;
    }

    /// <summary>
    /// The end of a lease deletes keys that its entry does not name. A change of rights, an alarm or a compaction may
    /// turn a result into a refusal. So these affect each read.
    /// </summary>
    private static KeyRange[] WrittenBy(Command command) =>
        command switch
        {
            PutCommand put => [KeyRange.Single(put.Put.Key)],
            DeleteCommand delete => [delete.Delete.Range],
            TransactionCommand own => WrittenBy(own.Transaction).Take(MaxWrittenRanges + 1).ToArray()
                is { Length: <= MaxWrittenRanges } few
                ? few
                : AllKeys,
            LeaseGrantCommand or LeaseRenewCommand or LeaseExpireCommand { Ids.Count: 0 } or AuditNoteCommand => [],
            LeaseRevokeCommand or LeaseExpireCommand or CompactCommand or AlarmCommand => AllKeys,
            AuthCommand or AuthenticateCommand or TokenUseCommand or ImportStep => AllKeys,
            _ => throw new ArgumentException($"unknown command {command}", nameof(command)),
        };

    /// <summary>Which branch runs is not known before the entry is applied.</summary>
    private static IEnumerable<KeyRange> WrittenBy(Transaction transaction) =>
#if LOOM_MUTATIONS
        Raft.Diagnostics.Mutations.On("G7-transaction-writes-nothing")
            ? []
            :
#endif
            transaction
                .Success.Concat(transaction.Failure)
                .SelectMany(operation =>
                    operation switch
                    {
                        PutOperation put => [KeyRange.Single(put.Key)],
                        DeleteOperation delete => [delete.Range],
                        NestedOperation nested => WrittenBy(nested.Transaction),
                        RangeOperation or ConflictOperation => [],
                        _ => throw new ArgumentException($"unknown operation {operation}", nameof(transaction)),
                    }
                );

    private bool Overlaps(KeyRange[] written)
    {
        foreach (KeyRange range in written)
        {
            for (int i = 0; i < (many?.Count ?? 1); i++)
            {
                KeyRange read = many?[i] ?? one;
                if (range.Overlaps(read) || MapKeys.MayDerive(range, read))
                {
                    return true;
                }
            }
        }

        return false;
    }
}
