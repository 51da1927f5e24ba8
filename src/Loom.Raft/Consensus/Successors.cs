using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// The order in which the other voters campaign if this leader dies (E3). Each periodic heartbeat tells a voter which ones
/// come before it.
/// </summary>
internal sealed class Successors(CoreState state)
{
    /// <summary>The order changes only for a clear gain, because voters that know different orders may split the vote.</summary>
    private const long LeastGain = 5_000_000;

    private readonly List<Progress> order = [];

    /// <summary>The first successor reaches a quorum clearly sooner than this leader reaches that successor (E8).</summary>
    public bool HaveBetterLinks =>
        order is [{ LacksState: false } first, ..] && IsNearer(first, first.RoundTripNanoseconds);

    /// <summary>Before each periodic heartbeat.</summary>
    public void Rank(Replicator replicator)
    {
        _ = order.RemoveAll(one => replicator.Find(one.Id) != one || !IsOtherVoter(one));
        foreach (Progress member in replicator.Members)
        {
            if (IsOtherVoter(member) && !order.Contains(member))
            {
                order.Add(member);
            }
        }

        IReadOnlyList<string> preferred = ClusterSettings.PreferredDatacentersOf(
            state.Quorum.Configuration,
            state.Options.PreferredDatacenters
        );
        for (int i = 1; i < order.Count; i++)
        {
            for (int at = i; at > 0 && IsBetter(order[at], order[at - 1], preferred); at--)
            {
                (order[at], order[at - 1]) = (order[at - 1], order[at]);
            }
        }
    }

    /// <summary>A member that may lack the leader's configuration cannot read its positions, and comes after all others.</summary>
    public Beat BeatFor(Progress member)
    {
        ulong before = 0;
        for (int i = 0; i < order.Count && order[i] != member; i++)
        {
            before |= 1UL << state.Quorum.PositionOf(order[i].Id);
        }

        return new Beat(
            member.Match >= state.Configurations.Index ? before : ulong.MaxValue,
            state.Suspicions.FalseSilence,
            0
        );
    }

    /// <summary>What the voters' reports say of a failover now. Null: no quorum would survive this leader.</summary>
    /// <param name="promise">How long the voters promise (G1); 0: they do not.</param>
    public FailoverEstimate? Estimate(long promise)
    {
        if (order is not [{ IsMissing: false, Report: { RoundTrip: not QuorumRoundTrip.Unknown } report } first, ..])
        {
            return null;
        }

        Span<long> haste = stackalloc long[state.Quorum.Count];
        haste.Fill(-state.ElectionTimeout);
        foreach (Progress member in order)
        {
            if (state.Quorum.PositionOf(member.Id) is >= 0 and var position && member.Report is { } own)
            {
                haste[position] = -own.Silence;
            }
        }

        // The pre-votes are pushed, so they take half a round trip. The votes and the first commit take one each, and three flushes.
        long notice = Math.Max(promise, Math.Max(report.Silence, -state.Quorum.Reached(haste)));
        return new FailoverEstimate(
            first.Id,
            notice + (5 * Math.Min(report.RoundTrip, state.ElectionTimeout) / 2) + (3 * state.FlushTime)
        );
    }

    private bool IsOtherVoter(Progress member) =>
        member.Id != state.Self && state.Quorum.IsVoter(state.Quorum.PositionOf(member.Id));

    private bool IsBetter(Progress one, Progress other, IReadOnlyList<string> preferred)
    {
        int classes = ClassOf(one, preferred).CompareTo(ClassOf(other, preferred));
        return classes != 0 ? classes < 0 : IsNearer(one, other.Report?.RoundTrip ?? QuorumRoundTrip.Unknown);
    }

    private static bool IsNearer(Progress member, long roundTrip) =>
        member.Report?.RoundTrip < roundTrip - (roundTrip / 4) - LeastGain;

    /// <summary>Smaller is better. The voters of the leader's own datacenter may die with it, and all others would wait for them.</summary>
    private (bool IsUnfit, bool IsBesideLeader, int Preference) ClassOf(Progress voter, IReadOnlyList<string> preferred)
    {
        Configuration members = state.Quorum.Configuration;
        Member? member = members.Find(voter.Id);
        return (
            voter.IsMissing || voter.LacksState || member?.Role != MemberRole.Voter,
            member?.Datacenter == members.Find(state.Self)?.Datacenter,
            preferred.TakeWhile(datacenter => datacenter != member?.Datacenter).Count()
        );
    }
}
