using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Quorums;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// An empty directory meets a cluster that has formed (E1), and joins it under its name. It keeps its listed id only if
/// the cluster pins this very directory, or lists it as a non-voter without a pin. Otherwise it gets a new member id,
/// under which no vote and no acknowledgement was ever given.
/// It joins only once it has heard a quorum of voters and has heard of a leader among them. The member that had the
/// name before does not count there. There are two reasons to wait. To join, it may have to give up what is left of an
/// old directory. And a cluster that has lost its majority must stay for its operator to see, not be joined member by
/// member.
/// Decides only. Not thread-safe.
/// </summary>
/// <param name="identity">The directory's, not formed.</param>
/// <param name="self">What its flags say of it.</param>
/// <param name="seeking">It must not keep the id that it is listed with, whatever the cluster pins.</param>
internal sealed class Rejoin(MemberIdentity identity, Member self, bool seeking)
{
    /// <summary>Two clusters with one token give a name the same id.</summary>
    private readonly SortedDictionary<(ulong Cluster, MemberId Member), PeerHello> heard = [];

    /// <summary>The incarnations of the members that were last heard with a directory that has not formed.</summary>
    private readonly SortedDictionary<string, ulong> unformed = new(StringComparer.Ordinal);
    private readonly SortedSet<MemberId> seesItRunning = [];

    /// <summary>Who has formed and said what it holds.</summary>
    public void Hear(PeerHello formed)
    {
        heard[(formed.ClusterId, formed.From)] = formed;
        _ = unformed.Remove(formed.Name);
    }

    /// <summary>A member of the list has not formed.</summary>
    public void HearUnformed(PeerHello theirs) => unformed[theirs.Name] = theirs.Incarnation;

    /// <summary>A member hears another directory under this name, or does not hear it any more.</summary>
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

    /// <summary>How to join this cluster; null: not yet.</summary>
    public JoinDecision? DecisionFor(ulong cluster) =>
        Newest(cluster) is { } newest && Missing(newest) is null ? Decide(newest) : null;

    /// <summary>What is missing to join this cluster, in words.</summary>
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
    /// What to do when so many voters were heard without their data that the others are no quorum; null: they may be one.
    /// A voter that is only silent may be working.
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

    /// <summary>Who knows most of the members of a cluster, and is one of them.</summary>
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
    /// The place that was made for this directory at run time. A place of the first list is none: a directory that must
    /// not keep its listed id would find that very id there.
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
    /// The configuration that the cluster was formed with, from a member that still has it: the log that this member is
    /// sent begins there. Otherwise any committed configuration will do: a snapshot will bring its own.
    /// </summary>
    private Configuration BaseOf(PeerHello newest)
    {
        foreach (PeerHello hello in heard.Values.Where(h => h.ClusterId == newest.ClusterId))
        {
            // The goal may have changed since (E13). The cluster id tells which one was the first.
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
