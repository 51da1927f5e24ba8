using Loom.Platform;

namespace Loom.Raft.Consensus;

/// <summary>
/// How far this member believes its failure detector (E2). A suspected member that speaks again has shown a false alarm.
/// So the cluster comes to rest even under a detector that is always wrong.
/// </summary>
internal sealed class Suspicions(CoreState state)
{
    private readonly FalseAlarms alarms = new();
    private MemberId suspect;
    private long silentSince;

    /// <summary>The silence of its leader after which this member would act now.</summary>
    public long Timeout => Math.Min(Math.Max(state.Inputs.MeasuredTimeout, MinSilence), state.ElectionTimeout);

    /// <summary>The member acts on no shorter silence.</summary>
    public long MinSilence => alarms.MinSilence(state.Now);

    /// <summary>The silence of the newest suspect, if that has spoken again; else 0.</summary>
    public long FalseSilence { get; private set; }

    public void Raise(MemberId member, long heardAt) => (suspect, silentSince, FalseSilence) = (member, heardAt, 0);

    /// <summary>Any message, of any term.</summary>
    public void Heard(MemberId member)
    {
        if (member == suspect)
        {
            Refute(state.Now - silentSince);
        }
    }

    /// <summary>
    /// The suspect was only silent for so long. A deposed leader speaks to its successor alone, which passes that on. No
    /// timeout could have outlasted a silence above E, so such a one teaches nothing.
    /// </summary>
    public void Refute(long silence)
    {
        if (!suspect.IsNone && silence <= state.ElectionTimeout)
        {
            alarms.Add(state.Now, FalseSilence = silence);
        }

        suspect = MemberId.None;
    }
}
