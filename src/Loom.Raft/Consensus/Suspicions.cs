using Loom.Platform;

namespace Loom.Raft.Consensus;

/// <summary>Learns from false alarms how far this member can believe its failure detector (rule E2).</summary>
/// <remarks>
/// If a suspected member speaks again, the suspicion was a false alarm, and this member tolerates longer silences for a
/// while. So the cluster keeps a leader in the end, even with a detector that is always wrong.
/// </remarks>
internal sealed class Suspicions(CoreState state)
{
    private readonly FalseAlarms alarms = new();
    private MemberId suspect;
    private long silentSince;

    /// <summary>The silence of its leader after which this member would now start an election, in ns.</summary>
    public long Timeout => Math.Min(Math.Max(state.Inputs.MeasuredTimeout, MinSilence), state.ElectionTimeout);

    /// <summary>
    /// The shortest silence after which this member treats a peer as dead, given its recent false alarms, in ns.
    /// </summary>
    public long MinSilence => alarms.MinSilence(state.Now);

    /// <summary>
    /// How long the member that was last suspected of being dead had been silent when it spoke again, in ns, or 0 if it
    /// has not spoken again.
    /// </summary>
    public long FalseSilence { get; private set; }

    /// <summary>
    /// Notes that this member acts on a suspicion of another member, which it last heard at <paramref name="heardAt"/>.
    /// </summary>
    public void Raise(MemberId member, long heardAt)
    {
        suspect = member;
        silentSince = heardAt;
        FalseSilence = 0;
    }

    /// <summary>
    /// Notes a message from a member, of any term. If that member is the suspect, the suspicion was a false alarm.
    /// </summary>
    public void Heard(MemberId member)
    {
        if (member == suspect)
        {
            Refute(state.Now - silentSince);
        }
    }

    /// <summary>
    /// Records that the member which was suspected of being dead was alive, and only silent for this many ns. A deposed
    /// leader speaks only to its successor, which passes the length of the silence on to the others.
    /// </summary>
    /// <remarks>A silence above the election timeout is ignored, because no timeout could have outlasted it.</remarks>
    public void Refute(long silence)
    {
        if (!suspect.IsNone && silence <= state.ElectionTimeout)
        {
            FalseSilence = silence;
            alarms.Add(state.Now, silence);
        }

        suspect = MemberId.None;
    }
}
