using System.Globalization;
using System.Text;
using Loom.Raft.Consensus;

namespace Loom.Raft.Tests.Consensus;

/// <summary>How transcripts show messages and entries. Terms are written t3, places in the log index/term.</summary>
internal static class TranscriptFormat
{
    public static string Of(Message message) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{message.From}->{message.To} {message.GetType().Name} t{message.Term}{FieldsOf(message)}"
        );

    private static string FieldsOf(Message message) =>
        message switch
        {
            VoteRequest { IsTransfer: true } m => $" last {m.LastIndex}/{m.LastTerm} by transfer",
            CampaignRequest m => $" last {m.LastIndex}/{m.LastTerm}",
            PreVoteResponse { IsGranted: false } or VoteResponse { IsGranted: false } => " refused",
            AppendRequest m =>
                $" after {m.PreviousIndex}/{m.PreviousTerm} [{Of(m.Entries)}] commit {m.Commit} round {m.Round}",
            AppendRefused m => $" {m.PreviousIndex} hint {m.HintIndex}/{m.HintTerm}",
            AppendAccepted m => $" match {m.Match} round {m.Round}",
            Heartbeat { Round: 0 } m => $" notice commit {m.Commit}",
            Heartbeat m => $" match {m.Match}/{m.MatchTerm} commit {m.Commit} round {m.Round}",
            SnapshotNeeded m => $" at {m.MinIndex}/{m.MinIndexTerm} commit {m.Commit}",
            HeartbeatResponse m => $"{(m.LacksState ? " lacks state" : "")} round {m.Round}",
            ReadIndexRequest m => $" read {m.RequestId}",
            ReadIndexResponse { ReadIndex: ReadResponse.Refused } m => $" refused read {m.RequestId}",
            ReadIndexResponse m => $" read {m.RequestId} index {m.ReadIndex}",
            _ => "",
        };

    public static string Of(IReadOnlyList<Entry> entries)
    {
        // A run of many entries is shown by its ends: the bounds are what a transcript is about.
        if (entries.Count > 6)
        {
            return $"{Of(entries[0])} .. {Of(entries[^1])}";
        }

        return string.Join(' ', entries.Select(Of));
    }

    public static string Of(Entry e) =>
        e.Kind switch
        {
            EntryKind.NoOp => $"{e.Index}/{e.Term} noop",
            EntryKind.Configuration => $"{e.Index}/{e.Term} configuration",
            _ =>
                $"{e.Index}/{e.Term} {(e.Body.Length > 12 ? $"{e.Body.Length}B" : Encoding.UTF8.GetString(e.Body.Span))}",
        };
}
