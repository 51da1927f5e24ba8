using System.Collections.Concurrent;
using Loom.Raft.Consensus;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>Writes the arrival of a consensus message into the trace: its kind, its term, and the index that matters most.</summary>
internal static class MessageTrace
{
    /// <summary>A trace takes constant texts, because formatting each line would take most of a simulation's time.</summary>
    private static readonly ConcurrentDictionary<Type, string> Texts = new();

    public static void Add(Trace trace, int from, int to, Message message)
    {
        string text = Texts.GetOrAdd(message.GetType(), kind =>
            "gets " + kind.Name + " from n{0}: term {1}, index {2}"
        );
        trace.Add(to, text, from, message.Term, IndexOf(message));
    }

    private static long IndexOf(Message message) =>
        message switch
        {
            AppendRequest append => append.PreviousIndex,
            AppendAccepted accepted => accepted.Match,
            AppendRefused refused => refused.PreviousIndex,
            Heartbeat heartbeat => heartbeat.Match,
            CampaignRequest request => request.LastIndex,
            VoteResponse vote => vote.LastIndex,
            SnapshotNeeded needed => needed.MinIndex,
            StateReport report => report.Index,
            ReadIndexResponse response => response.ReadIndex,
            ReadLeaseRequest request => request.Received,
            ReadLeaseGrant grant => grant.MinReadIndex,
            ReadLeaseReceipt receipt => receipt.Received,
            _ => 0,
        };
}
