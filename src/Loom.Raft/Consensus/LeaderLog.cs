using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>Appends the entries of the leader's term to its own log, stamped with cluster time (T5).</summary>
internal sealed class LeaderLog(CoreState state, AwaitedEntries awaited)
{
    /// <summary>Index of this term's first entry: everything that former leaders committed lies below it.</summary>
    public long FirstOfTerm { get; private set; }

    /// <summary>The term begins behind what is in the log.</summary>
    public void Begin()
    {
        state.Log.Forget();
        state.ClusterTime.StartLeading(state.Now);
        FirstOfTerm = state.Log.LastIndex + 1;
    }

    /// <summary>One entry.</summary>
    public void Append(EntryKind kind, ReadOnlyMemory<byte> body) =>
        Append(
            [new Entry(state.Log.LastIndex + 1, state.Term, kind, state.ClusterTime.StampAt(state.Now), body)],
            body.Length
        );

    /// <summary>Entries that follow the last one, with the size of their bodies.</summary>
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
