using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Quorums;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Decides when and under which id an empty directory joins a cluster that has already formed (rule E1).
/// </summary>
/// <remarks>
/// <para>The directory joins under its name. It keeps its listed id only if the cluster pins this very directory, or
/// lists the member as a non-voter without a pin. Otherwise it gets a new id, under which no vote and no
/// acknowledgement was ever given.</para>
/// <para>It joins only after it has heard a quorum of the voters, and has heard of a leader among them. The member that
/// had its name before does not count for that. There are two reasons to wait. To join, it may have to give up what is
/// left of an old directory. And a cluster that has lost its majority must stay as it is for its operator to see, and
/// not be refilled with empty members one by one.</para>
/// <para>The class only decides, and does no I/O. It is not thread-safe.</para>
/// </remarks>
/// <param name="identity">The identity of the directory, which has not formed.</param>
/// <param name="self">This member as its options describe it.</param>
/// <param name="seeking">True if the directory must not keep its listed id, whatever the cluster pins.</param>
internal sealed class Rejoin(MemberIdentity identity, Member self, bool seeking)
{
    /// <summary>
    /// The last hello of each formed member. The key includes the cluster, because two clusters with the same token
    /// give a name the same id.
    /// </summary>
    private readonly SortedDictionary<(ulong Cluster, MemberId Member), PeerHello> heard = [];

    /// <summary>
    /// The incarnations of the members that were last heard with a directory that has not formed, by name.
    /// </summary>
    private readonly SortedDictionary<string, ulong> unformed = new(StringComparer.Ordinal);
    private readonly SortedSet<MemberId> seesItRunning = [];

    /// <summary>Records the hello of a member that has formed.</summary>
    public void Hear(PeerHello formed)
    {
        heard[(formed.ClusterId, formed.From)] = formed;
        _ = unformed.Remove(formed.Name);
    }

    /// <summary>
    /// Records the handshake of a member that the options list, and whose data directory belongs to no cluster yet.
    /// </summary>
    public void HearUnformed(PeerHello theirs) => unformed[theirs.Name] = theirs.Incarnation;

    /// <summary>
    /// Records whether the member <paramref name="seenBy"/> is connected to another directory under this member's name.
    /// While any member is, this directory does not join.
    /// </summary>
    public void IsRunning(MemberId seenBy, bool running)
    {
        if (running)
        {
            _ = seesItRunning.Add(seenBy);
        }
        else
        {
            _ = seesItRunning.Remove(seenBy);
        }
    }

    /// <summary>
    /// Returns the ids and the configuration with which this empty data directory joins the given cluster, or null if
    /// it must still wait.
    /// </summary>
    public JoinDecision? DecisionFor(ulong cluster) =>
        Newest(cluster) is { } newest && Missing(newest) is null ? Decide(newest) : null;

    /// <summary>Returns the client URLs that a member of this cluster has told, or null if it was not heard.</summary>
    public IReadOnlyList<string>? ClientUrlsOf(ulong cluster, string? name) =>
        heard.Values.FirstOrDefault(h => h.ClusterId == cluster && h.Name == name)?.ClientUrls;

    /// <summary>Returns a text for the operator that says what is still missing to join this cluster.</summary>
    public string WaitingFor(ulong cluster)
    {
        PeerHello? newest = Newest(cluster);
        string emptied =
            $"the cluster {cluster:x} has formed, and this data directory of {identity.Name} was emptied or replaced";
        bool hasLeader = heard.Values.Any(h => h.ClusterId == cluster && !h.Leader.IsNone);
        return newest is not null && !hasLeader && Lost(newest) is { } lost
            ? $"{emptied}. {lost}"
            : $"{emptied}: it joins as a new member once {(newest is null ? null : Missing(newest)) ?? "all are heard"}";
    }

    /// <summary>
    /// Returns the advice for the operator if so many voters were heard without their data that the rest cannot be a
    /// quorum, and otherwise null. A voter that is merely silent does not count as lost, because it may be working.
    /// </summary>
    private string? Lost(PeerHello newest)
    {
        Configuration configuration = newest.Current!;
        Member[] lost =
        [
            .. configuration.Members.Where(m =>
                m.Role == MemberRole.Voter
                && m.Incarnation
                    != (
                        m.Name == identity.Name
                            ? identity.Incarnation
                            : unformed.GetValueOrDefault(m.Name, m.Incarnation)
                    )
            ),
        ];
        return new CommitQuorum(configuration).IsReachedWithout(lost.Select(m => m.Id))
            ? null
            : $"No quorum is left without the data of {string.Join(", ", lost.Select(m => m.Name).Order(StringComparer.Ordinal))}. "
                + $"Bring those directories back, or stop all members and run loom recover on the directory of {newest.Name}. "
                + "To begin without any data, start all members with new, empty directories";
    }

    /// <summary>
    /// Returns the hello of the member that knows the newest configuration of this cluster, and is in that
    /// configuration.
    /// </summary>
    private PeerHello? Newest(ulong cluster) =>
        heard
            .Values.Where(h => h.ClusterId == cluster && h is { ConfigurationIndex: >= 0, Current: not null })
            .MaxBy(h => h.ConfigurationIndex);

    private string? Missing(PeerHello newest)
    {
        Configuration configuration = newest.Current!;
        if (PlaceIn(configuration) is null && configuration.Members.All(m => m.Name != identity.Name))
        {
            return $"it has a place for {identity.Name}: add it on one of its members with: loom member add {identity.Name} --peer-urls {string.Join(',', self.PeerUrls)}. Today it has {string.Join(", ", configuration.Members.Select(m => m.Name))}";
        }
        if (seesItRunning.Count > 0)
        {
            return $"{identity.Name} is heard nowhere any more";
        }
        CommitQuorum quorum = new(configuration);
        IEnumerable<MemberId> responding = heard
            .Values.Where(h => h.ClusterId == newest.ClusterId && h.Name != identity.Name)
            .Select(h => h.From);
        MemberId[] unheard = [.. quorum.Ids.ToArray().Except(responding)];
        if (!quorum.IsReachedWithout(unheard))
        {
            IEnumerable<string> silent = configuration
                .Members.Where(m => m.Role == MemberRole.Voter && m.Name != identity.Name && unheard.Contains(m.Id))
                .Select(m => m.Name);
            return $"a quorum of the other voters is heard; silent: {string.Join(", ", silent)}";
        }
        return heard.Values.Any(h => h.ClusterId == newest.ClusterId && Leads(configuration, h.Leader))
            ? null
            : "they have a leader";
    }

    /// <summary>
    /// Returns the member that an operator added for this data directory while the cluster was running
    /// (<see cref="UnclaimedMember"/>), or null. A member from the initial list does not count, because a directory
    /// that must not keep its listed id would get that very id from it.
    /// </summary>
    private Member? PlaceIn(Configuration configuration) =>
        UnclaimedMember.For(configuration, identity.Name, self.PeerUrls) is { } place && place.Id != identity.Id
            ? place
            : null;

    private bool Leads(Configuration configuration, MemberId leader) =>
        configuration.Find(leader) is { } member && member.Name != identity.Name;

    private JoinDecision Decide(PeerHello newest)
    {
        Configuration configuration = newest.Current!;
        bool ours =
            !seeking
            && configuration.Find(identity.Id) is { } listed
            && (
                listed.Incarnation == identity.Incarnation
                || (listed.Incarnation == 0 && listed.Role != MemberRole.Voter)
            );
        return new JoinDecision(
            ours
                ? identity.Id
                : PlaceIn(configuration)?.Id
                    ?? InitialConfiguration.RejoinIdOf(identity.Token, identity.Name, identity.Incarnation),
            newest.ClusterId,
            newest.ConfigurationHash,
            newest.Origin,
            BaseOf(newest)
        );
    }

    /// <summary>
    /// Returns the configuration at which this member's new log starts. That is the one with which the cluster was
    /// formed, if a member still has it, because the log that this member is sent starts there. Otherwise any committed
    /// configuration will do, because a snapshot will bring its own.
    /// </summary>
    private Configuration BaseOf(PeerHello newest)
    {
        foreach (PeerHello hello in heard.Values.Where(h => h.ClusterId == newest.ClusterId))
        {
            // The goal may have changed since the formation (rule E13). The cluster id shows which goal was the first.
            foreach (PlacementGoal goal in (PlacementGoal[])[PlacementGoal.Majority, PlacementGoal.TwoDatacenters])
            {
                Configuration first = FirstSettings.With(new(goal, hello.Initial, []), hello.Settings);
                if (InitialConfiguration.ClusterId(first, identity.Token, hello.Origin) == newest.ClusterId)
                {
                    return first;
                }
            }
        }
        return newest.Current!;
    }
}
