using System.IO.Hashing;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Simulation.Engine;
using Loom.Simulation.History;
using Loom.Store.Commands;

namespace Loom.Simulation.Checkers;

/// <summary>
/// What the machines of all members were given at each index and what they answered: it must be the same everywhere
/// (T4), each write must reach the machine at one index only (P1), and one that its caller was told is not applied
/// never (P3).
/// </summary>
internal sealed class ApplyLog
{
    private readonly Dictionary<
        (long Index, int Part),
        (UInt128 Payload, UInt128 Hash, Outcome Outcome, int Member)
    > byIndex = [];
    private readonly Dictionary<UInt128, ClientOperation> byPayload = [];
    private readonly Dictionary<int, long> indexOf = [];

    /// <summary>What leases did.</summary>
    public LeaseChecker Leases { get; } = new();

    /// <summary>What additions did.</summary>
    public SumChecker Sums { get; } = new();

    /// <summary>What groups of transactions did.</summary>
    public GroupChecker Groups { get; } = new();

    /// <summary>The revisions of the updates that callers made in their turns.</summary>
    public List<long> TurnRevisions { get; } = [];

    /// <summary>A payload that no other operation has, on its way to a member.</summary>
    public void Sent(byte[] payload, ClientOperation operation)
    {
        if (operation.Effects.Any(e => e.Value != 0))
        {
            byPayload[XxHash128.HashToUInt128(payload)] = operation;
        }
    }

    public void Applied(int member, CommittedEntry entry, in ApplyResult result)
    {
        UInt128 payload = XxHash128.HashToUInt128(entry.Payload.Span);
        if (
            byIndex.TryGetValue(
                (entry.Index, entry.Part),
                out (UInt128 Payload, UInt128 Hash, Outcome Outcome, int Member) first
            )
        )
        {
            if (first.Payload != payload || first.Hash != result.Hash || first.Outcome != result.Outcome)
            {
                throw new SimulationFailure(
                    "state-hash",
                    $"n{member} and n{first.Member} applied entry {entry.Index} to different ends: {result.Outcome} and {first.Outcome}"
                );
            }

            return;
        }

        byIndex[(entry.Index, entry.Part)] = (payload, result.Hash, result.Outcome, member);
        if (Decode(entry) is { } command)
        {
            Leases.Applied(entry, command, result.Outcome);
            Sums.Applied(command, result.Outcome);
            Groups.Applied(command, result.Outcome);
            if (command is TransactionCommand { Transaction.Turn.Step: TurnStep.Use } && result.Outcome.Branch == 1)
            {
                TurnRevisions.Add(result.Outcome.Revision);
            }
        }

        if (byPayload.TryGetValue(payload, out ClientOperation? operation))
        {
            if (!indexOf.TryAdd(operation.Id, entry.Index))
            {
                throw new SimulationFailure(
                    "exactly-once",
                    $"applied at {indexOf[operation.Id]} and again at {entry.Index}: {operation}"
                );
            }

            CheckOutcome(operation);
        }
    }

    /// <summary>A caller learned how its operation ended.</summary>
    public void CheckOutcome(ClientOperation operation)
    {
        if (operation.Status == OperationStatus.NotApplied && indexOf.TryGetValue(operation.Id, out long index))
        {
            throw new SimulationFailure(
                "definite-outcome",
                $"reported as not applied, but applied at {index}: {operation}"
            );
        }

        if (
            operation.Status == OperationStatus.Acknowledged
            && operation.Effects.Any(e => e.Value != 0)
            && !indexOf.ContainsKey(operation.Id)
        )
        {
            throw new SimulationFailure("acknowledged-lost", $"acknowledged, but no machine was given it: {operation}");
        }
    }

    private static Command? Decode(CommittedEntry entry)
    {
        try
        {
            return CommandReader.Decode(entry.Payload);
        }
        catch (CommandFormatException)
        {
            return null;
        }
    }
}
