namespace Loom.Raft.Consensus;

/// <summary>S3: a snapshot takes its place in the log, which begins anew behind it.</summary>
internal sealed class SnapshotPlacement(CoreState state, RoleChanges roles, Follower follower)
{
    /// <summary>False: the snapshot is not needed here.</summary>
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
            // Its campaign spoke of another log, and perhaps of other voters.
            roles.BecomeFollower(state.Term, MemberId.None);
        }

        BeginLogAt(snapshot);
        if (state.Role != RaftRole.Leader)
        {
            follower.Installed(snapshot.Index);
        }

        return true;
    }

    /// <summary>
    /// What is in the snapshot was committed by leaders up to its source's term. A member of an older term might still
    /// follow a leader that never heard of it: that one's entries would contradict the snapshot, and a match at its
    /// index would be a false one.
    /// </summary>
    private void EnterTermOf(InstallSnapshot snapshot)
    {
        if (snapshot.SourceTerm > state.Term)
        {
            roles.BecomeFollower(snapshot.SourceTerm, MemberId.None);
        }
    }

    /// <summary>What is in the snapshot is committed. Entries behind it stay if the log holds its last one.</summary>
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
