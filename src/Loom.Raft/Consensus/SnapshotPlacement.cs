namespace Loom.Raft.Consensus;

/// <summary>
/// Makes the log start after a received snapshot, and adapts the term, the role, the configuration and the commit index
/// to it (rule S3).
/// </summary>
internal sealed class SnapshotPlacement(CoreState state, RoleChanges roles, Follower follower)
{
    /// <summary>Records a snapshot in the log. Returns false if the snapshot is not needed here.</summary>
    public bool Place(InstallSnapshot snapshot)
    {
        EnterTermOf(snapshot);
        bool beyond = snapshot.Index > state.Commit;
        if (snapshot.Index <= state.Log.Log.BaseIndex || (beyond && state.Role == RaftRole.Leader))
        {
            return false;
        }

        if (beyond && state.Role != RaftRole.Follower)
        {
            // Give up the campaign, because it was started with another log, and perhaps with other voters.
            roles.BecomeFollower(state.Term, MemberId.None);
        }

        BeginLogAt(snapshot);
        if (state.Role != RaftRole.Leader)
        {
            follower.Installed(snapshot.Index);
        }

        return true;
    }

    /// <summary>Enters the term of the snapshot's source, if that is later than this member's.</summary>
    /// <remarks>
    /// The snapshot's entries were committed by leaders up to that term. In an older term, this member might still
    /// follow a leader that never heard of them. That leader's entries would contradict the snapshot, and to
    /// acknowledge the snapshot's index to it would be false.
    /// </remarks>
    private void EnterTermOf(InstallSnapshot snapshot)
    {
        if (snapshot.SourceTerm > state.Term)
        {
            roles.BecomeFollower(snapshot.SourceTerm, MemberId.None);
        }
    }

    /// <summary>
    /// Replaces the log up to the snapshot's index, and commits up to there. Later entries stay only if the log has the
    /// snapshot's last entry.
    /// </summary>
    private void BeginLogAt(InstallSnapshot snapshot)
    {
        bool held = state.Log.Holds(snapshot.Index, snapshot.Term);
        if (!held && snapshot.Index <= state.Commit)
        {
            throw LostWrites.From(snapshot.Index, state.Commit);
        }

        state.Log.Forget();
        state.Log.Log.Install(snapshot.Index, snapshot.Term, snapshot.Configuration, snapshot.ClusterTime);
        if (held)
        {
            state.Configurations.DropBelow(snapshot.Index);
        }
        else
        {
            state.Configurations.Restart(snapshot.Configuration);
            state.ClusterTime.Appended(snapshot.ClusterTime);
        }

        state.CommitTo(snapshot.Index);
    }
}
