using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>
/// Appends the entries of the leader's term to its own log, each with the current cluster time (rule T5).
/// </summary>
internal sealed class LeaderLog(CoreState state, AwaitedEntries awaited)
{
    /// <summary>The index of this term's first entry. All that former leaders have committed lies before it.</summary>
    public long FirstOfTerm { get; private set; }

    /// <summary>
    /// Prepares the log for a new term in which this member leads. The term's first entry will follow the last entry of
    /// the log.
    /// </summary>
    public void Begin()
    {
        state.Log.Forget();
        state.ClusterTime.StartLeading(state.Now);
        FirstOfTerm = state.Log.LastIndex + 1;
    }

    /// <summary>Appends one entry with the next index, the current term and the current cluster time.</summary>
    public void Append(EntryKind kind, ReadOnlyMemory<byte> body) =>
        Append(
            [new Entry(state.Log.LastIndex + 1, state.Term, kind, state.ClusterTime.StampAt(state.Now), body)],
            body.Length
        );

    /// <summary>
    /// Appends entries that already have the next indexes. <paramref name="bytes"/> is the total size of their bodies.
    /// </summary>
    public void Append(Entry[] entries, long bytes)
    {
        state.Log.Log.Append(entries);
        awaited.Note(entries);
        state.ClusterTime.Appended(entries[^1].ClusterTime);
        if (bytes <= state.Options.AppendBytes)
        {
            state.Log.Remember(entries[0].Index, new LogSlice(entries, bytes));
        }
    }
}
