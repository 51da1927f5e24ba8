namespace Loom.Raft.Quorums;

/// <summary>Decides which sets of members are a quorum in one configuration (rule E5).</summary>
/// <remarks>
/// <para>A quorum is a majority of the voters. While the voters change, the configuration is <i>joint</i>, and needs a
/// majority of its old half and one of its new half. If the placement goal asks for it, a quorum must also have voters
/// in two datacenters.</para>
/// <para><see cref="Reached"/> applies that one rule to commits, check-quorum, pre-votes and read indexes. A real vote
/// needs only the majorities (<see cref="Elected"/>). They have a voter in common with every quorum, and a repaired
/// cluster can still elect a leader.</para>
/// <para>Each member has a <i>position</i>, in the order of the ids. The methods take one value for each position, such
/// as a log index or a time.</para>
/// </remarks>
internal sealed class CommitQuorum
{
    private readonly MemberId[] ids;
    private readonly int[] incoming;
    private readonly int[] outgoing;
    private readonly int[] datacenters;
    private readonly bool[] voters;
    private readonly bool twoDatacenters;
    private readonly bool twoOutgoingDatacenters;

    public CommitQuorum(Configuration configuration)
    {
        Configuration = configuration;
        SortedSet<MemberId> sorted = new(configuration.OutgoingVoters);
        foreach (Member member in configuration.Members)
        {
            sorted.Add(member.Id);
        }

        ids = [.. sorted];
        incoming = [.. configuration.Voters.Select(PositionOf)];
        outgoing = [.. configuration.OutgoingVoters.Select(PositionOf)];
        datacenters = NumberDatacenters(configuration);
        voters = new bool[ids.Length];
        foreach (int position in incoming.Concat(outgoing))
        {
            voters[position] = true;
        }

        twoDatacenters = configuration.Goal == PlacementGoal.TwoDatacenters || configuration.IsChangingGoal;
        twoOutgoingDatacenters =
            twoDatacenters && (IsPlaceOfAllKnown() || TwoDatacenters.CanBeReached(outgoing, datacenters));
    }

    public Configuration Configuration { get; }

    /// <summary>The member ids by position. They include the voters that a joint configuration removes.</summary>
    public ReadOnlySpan<MemberId> Ids => ids;

    public int Count => ids.Length;

    /// <summary>Returns the position of a member, or -1 if the configuration does not have it.</summary>
    public int PositionOf(MemberId id)
    {
        int at = Array.BinarySearch(ids, id);
        return at < 0 ? -1 : at;
    }

    /// <summary>Returns whether the member at a position is a voter, in either half of a joint configuration.</summary>
    public bool IsVoter(int position) => position >= 0 && voters[position];

    /// <summary>
    /// Returns whether the member at a position is a quorum by itself, so that it need not ask any other member.
    /// </summary>
    public bool IsSoleVoter(int position) =>
        incoming.Length == 1 && incoming[0] == position && outgoing.Length == 0 && !twoDatacenters;

    /// <summary>
    /// Returns the largest value that all members of some quorum have reached. For three voters that have flushed up to
    /// 7, 9 and 4, that is 7.
    /// </summary>
    /// <remarks>
    /// If the goal is two datacenters, each half of a joint configuration needs them. The old half is exempt if it
    /// could have two only through leaving voters, whose datacenter the configuration no longer names. Such voters
    /// leave because they are lost, so nothing would ever commit again, not even their removal. The new half still puts
    /// each commit in two datacenters.
    /// </remarks>
    public long Reached(ReadOnlySpan<long> values)
    {
        // More members never break a condition. So the largest value that meets all conditions is the smallest of the
        // values that each condition allows.
        long reached = Elected(values);
        if (twoDatacenters)
        {
            reached = Math.Min(reached, TwoDatacenters.Reached(incoming, datacenters, values));
        }

        if (twoOutgoingDatacenters)
        {
            reached = Math.Min(reached, TwoDatacenters.Reached(outgoing, datacenters, values));
        }

        return reached;
    }

    /// <summary>Returns whether the remaining members are still a quorum if the given ones are lost.</summary>
    public bool IsReachedWithout(IEnumerable<MemberId> lost)
    {
        long[] alive = new long[Count];
        Array.Fill(alive, 1);
        foreach (MemberId id in lost)
        {
            if (PositionOf(id) is >= 0 and int position)
            {
                alive[position] = 0;
            }
        }

        return Reached(alive) >= 1;
    }

    /// <summary>
    /// Returns the largest value that a majority of each half has reached, whatever their datacenters. That is all that
    /// an election needs (rule E5).
    /// </summary>
    public long Elected(ReadOnlySpan<long> values)
    {
        // A joint configuration needs both majorities (Raft thesis, section 4.3). An empty old half sets no limit.
        return incoming.Length == 0
            ? long.MinValue
            : Math.Min(Majority.Reached(incoming, values), Majority.Reached(outgoing, values));
    }

    private bool IsPlaceOfAllKnown() =>
        Array.TrueForAll(outgoing, voter => datacenters[voter] != TwoDatacenters.UnknownPlace);

    /// <summary>
    /// Returns a number from 1 on for the datacenter of each position. A leaving voter that is no longer among the
    /// members gets <see cref="TwoDatacenters.UnknownPlace"/>.
    /// </summary>
    private int[] NumberDatacenters(Configuration configuration)
    {
        SortedDictionary<string, int> numbers = new(StringComparer.Ordinal);
        int[] result = new int[ids.Length];
        foreach (Member member in configuration.Members)
        {
            if (!numbers.TryGetValue(member.Datacenter, out int number))
            {
                number = numbers.Count + 1;
                numbers.Add(member.Datacenter, number);
            }

            result[PositionOf(member.Id)] = number;
        }

        return result;
    }
}
