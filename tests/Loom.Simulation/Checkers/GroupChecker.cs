using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Checkers;

/// <summary>
/// Groups are serializable (X4): in the order of the log, a transaction is applied exactly if it and all before it in its
/// group have read the newest values. It is applied once, and its caller learns its own revision, also after a retry (P1).
/// </summary>
internal sealed class GroupChecker
{
    public const int Keys = 6;

    // The id of the newest write of each key.
    private readonly int[] newest = new int[Keys];
    private readonly Dictionary<int, long> revisionOf = [];
    private readonly HashSet<int> refused = [];

    /// <summary>Revisions that groups made.</summary>
    public IReadOnlyCollection<long> Revisions => revisionOf.Values;

    /// <summary>Groups of which only the first transactions were applied.</summary>
    public int Partial { get; private set; }

    public static byte[] KeyOf(int number) => [(byte)'G', (byte)('0' + number)];

    /// <summary>A write is applied for the first time, in the order of the log.</summary>
    public void Applied(Command command, in Outcome outcome)
    {
        if (command is not TransactionCommand { Transaction: { IsGroup: true } group })
        {
            return;
        }

        List<Write> applied = [];
        foreach (Write write in group.Success.Select(one => Write.Of(((NestedOperation)one).Transaction)))
        {
            if (newest[write.Key] != write.Replaces || newest[write.OtherKey] != write.OtherSeen)
            {
                break;
            }

            newest[write.Key] = write.Id;
            applied.Add(write);
        }

        long reported = outcome is { Code: 0, Branch: 1 } ? outcome.Extra : 0;
        Require(
            reported == applied.Count,
            "group",
            $"{applied.Count} transactions have read the newest values: {outcome}"
        );
        Partial += applied.Count > 0 && applied.Count < group.Success.Count ? 1 : 0;
        long revision = outcome.Revision - applied.Count;
        foreach (Write write in applied)
        {
            Require(revisionOf.TryAdd(write.Id, ++revision), "exactly-once", $"{write} was applied twice");
            Require(
                !refused.Contains(write.Id),
                "definite-outcome",
                $"{write} was reported as not applied, and is applied"
            );
        }
    }

    public void Completed(List<Transaction> transactions, ProposalCompletion completion)
    {
        if (!completion.Succeeded && completion.Known != WriteOutcome.NotApplied)
        {
            return;
        }

        Outcome outcome = completion.Succeeded ? completion.Result.Outcome : default;
        TransactionResult result = new()
        {
            Revision = new Revision(outcome.Revision),
            Succeeded = outcome.Branch == 1,
            AppliedCount = (int)outcome.Extra,
        };
        Revision[] told = TransactionGroup.RevisionsOf(transactions, result);
        for (int i = 0; i < transactions.Count; i++)
        {
            Write write = Write.Of(transactions[i]);
            long revision = i < told.Length ? told[i].Number : 0;
            long real = revisionOf.GetValueOrDefault(write.Id);
            Require(
                revision == real,
                "group",
                $"the caller of {write} was told revision {revision}, and it has {real}"
            );
            if (revision == 0)
            {
                refused.Add(write.Id);
            }
        }
    }

    /// <summary>At the end, a replica has the newest write of each key, at the revision that its caller was told.</summary>
    public void CheckState(Func<RangeQuery, RangeResult> read)
    {
        for (int key = 0; key < Keys; key++)
        {
            long stored = read(new RangeQuery(KeyRange.Single(KeyOf(key))) { KeysOnly = true })
                .KeyValues.SingleOrDefault()
                ?.ModRevision.Number
                ?? 0;
            long expected = revisionOf.GetValueOrDefault(newest[key]);
            Require(stored == expected, "group", $"key {key} of the groups has revision {stored}, and not {expected}");
        }
    }

    private static void Require(bool holds, string check, string otherwise)
    {
        if (!holds)
        {
            throw new SimulationFailure(check, otherwise);
        }
    }

    /// <summary>The value that a transaction puts: its id, and the ids of the two writes that it has read.</summary>
    internal readonly record struct Write(int Id, int Key, int Replaces, int OtherKey, int OtherSeen)
    {
        public static Write Of(Transaction transaction) =>
            MemoryMarshal.Read<Write>(((PutOperation)transaction.Success[0]).Value.Span);

        public PutOperation ToPut() => new(KeyOf(Key), MemoryMarshal.AsBytes<Write>([this]).ToArray());
    }
}
