using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Checkers;

/// <summary>
/// The counter is the sum of the additions in the log, and each of them counts once (X4). Its caller gets the sum of
/// that moment, also after a retry (P1). One that was reported as not applied never counts (P3).
/// </summary>
internal sealed class SumChecker
{
    private readonly Dictionary<long, long> sumAfter = [];
    private readonly HashSet<long> refused = [];
    private long sum;

    /// <summary>Revisions that additions made.</summary>
    public List<long> Revisions { get; } = [];

    /// <summary>A write is applied for the first time, in the order of the log.</summary>
    public void Applied(Command command, in Outcome outcome)
    {
        if (command is not TransactionCommand { Transaction.Success: [PutOperation { Adds: true } put] })
        {
            return;
        }

        long amount = StoredNumber.Read(put.Value.Span)!.Value;
        sum += amount;
        Require(sumAfter.TryAdd(amount, sum), "exactly-once", $"{amount} was added twice");
        Require(!refused.Contains(amount), "definite-outcome", $"{amount} was reported as not applied, and is added");
        Require(outcome.Code == 0 && outcome.Extra == sum, "sum", $"adding {amount} gave {outcome}, and not {sum}");
        Revisions.Add(outcome.Revision);
    }

    public void Completed(long amount, ProposalCompletion completion)
    {
        bool isAdded = sumAfter.TryGetValue(amount, out long expected);
        if (completion.Succeeded)
        {
            long returned = completion.Result.Outcome.Extra;
            Require(isAdded, "acknowledged-lost", $"{amount} was acknowledged, and no machine has added it");
            Require(returned == expected, "sum", $"the caller that added {amount} got {returned}, and not {expected}");
        }
        else if (completion.Known == WriteOutcome.NotApplied)
        {
            refused.Add(amount);
            Require(!isAdded, "definite-outcome", $"{amount} was added, and is reported as not applied");
        }
    }

    private static void Require(bool holds, string check, string otherwise)
    {
        if (!holds)
        {
            throw new SimulationFailure(check, otherwise);
        }
    }
}
