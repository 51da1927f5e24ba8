namespace Loom.Raft.Consensus;

/// <summary>
/// Whether the leader still hears a CommitQuorum (check-quorum, E2), and which confirmation rounds that quorum has
/// responded.
/// </summary>
internal sealed class QuorumContact(CoreState state, ConfirmationRounds rounds, Replicator replicator)
{
    private long heardAt;

    /// <summary>When <see cref="IsLost"/> may become true.</summary>
    public long Deadline => heardAt + state.ElectionTimeout + 1;

    /// <summary>The election was the first contact.</summary>
    public void Begin()
    {
        rounds.Begin(state.Now);
        Heard(state.Now);
    }

    /// <summary>
    /// A single voter needs no other voter's response: each wake-up of the loop is a confirmed round (T5).
    /// </summary>
    public void ConfirmAlone()
    {
        state.ClusterTime.Confirmed(state.Now);
        Heard(state.Now);
    }

    /// <summary>True: a round was confirmed that was not before.</summary>
    public bool Confirm()
    {
        if (!rounds.Confirm(replicator.RoundReached()))
        {
            return false;
        }

        state.ClusterTime.Confirmed(state.Now);
        Heard(Math.Max(heardAt, replicator.HeardReached()));
        return true;
    }

    /// <summary>No CommitQuorum was heard for E, so this leader may be deposed without knowing it.</summary>
    public bool IsLost()
    {
        if (state.Now < Deadline)
        {
            return false;
        }

        Heard(Math.Max(heardAt, replicator.HeardReached()));
#if LOOM_MUTATIONS
        if (Diagnostics.Mutations.On("E2-no-check-quorum"))
        {
            return false;
        }
#endif
        return state.Now >= Deadline;
    }

    private void Heard(long at)
    {
        heardAt = at;
        state.LeaderHeardAt = at;
    }
}
