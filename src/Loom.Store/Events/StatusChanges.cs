using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Events;

/// <summary>
/// Logs an event for each difference between two polls of a member's status. The consensus core is pure and logs
/// nothing, so this is where elections and lost members become events.
/// </summary>
internal sealed class StatusChanges(ILogger log, LoomOptions own)
{
    // An outage belongs in the host's log too. The member's logger factory writes to both that and the journal.
    private readonly ILogger outages = own.LoggerFactory?.CreateLogger("Loom.Store") ?? log;

    // A peer is added only once it has connected, so that a start does not report every peer as lost.
    private readonly Dictionary<MemberId, bool> connected = [];
    private Configuration? members;
    private Failover? failover;
    private long ledTerm;
    private bool noQuorum;

    public void Tick(RaftNodeStatus status, Configuration configuration)
    {
        // Until its cluster has formed, a member knows only the list of members in its options.
        if (status.ClusterId == 0)
        {
            return;
        }

        if (members is not null && !ReferenceEquals(members, configuration))
        {
            Compare(members, configuration);
            CompareSettings(members, configuration);
        }

        members = configuration;
        CheckPeers(status, configuration);
        CheckLeader(status, configuration);
        CheckFailover(status.LastFailover, configuration);
    }

    private static string Title(Member member) =>
        member.Name.Length == 0 ? member.Id.ToString() : member.Name + PlaceText.In(member.Datacenter);

    private static string RoleOf(Member member) => member.Role.ToString().ToLowerInvariant();

    private void CheckLeader(RaftNodeStatus status, Configuration configuration)
    {
        if (!status.Leader.IsNone && status.Term != ledTerm)
        {
            ledTerm = status.Term;
            string leader = configuration.Find(status.Leader) is { } known ? Title(known) : status.Leader.ToString();
            log.LogInformation(JournalEvents.LeaderElected, "{Leader} is the leader of term {Term}", leader, ledTerm);
        }

        if (status.NoQuorum && !noQuorum)
        {
            outages.LogError(
                JournalEvents.QuorumLost,
                "This member hears no leader with a quorum, and takes no writes"
            );
        }
        else if (!status.NoQuorum && noQuorum)
        {
            outages.LogInformation(JournalEvents.QuorumBack, "This member hears a leader with a quorum again");
        }

        noQuorum = status.NoQuorum;
    }

    private void CheckFailover(Failover? last, Configuration configuration)
    {
        if (last is null || last == failover)
        {
            return;
        }

        const long Millisecond = 1_000_000;
        failover = last;
        outages.LogWarning(
            JournalEvents.FailedOver,
            "This member has taken over from {Former} in {Milliseconds} ms: {Notice} ms to notice, {Election} ms to elect, {Commit} ms to the first commit",
            configuration.Find(last.Former) is { } former ? Title(former) : last.Former.ToString(),
            (last.Notice + last.Election + last.Commit) / Millisecond,
            last.Notice / Millisecond,
            last.Election / Millisecond,
            last.Commit / Millisecond
        );
    }

    private void CheckPeers(RaftNodeStatus status, Configuration configuration)
    {
        foreach (PeerStatus peer in status.Peers)
        {
            bool isKnown = connected.TryGetValue(peer.Id, out bool was);
            if (was == peer.Connected || configuration.Find(peer.Id) is not { } member)
            {
                continue;
            }

            connected[peer.Id] = peer.Connected;
            string title = Title(member);
            if (was)
            {
                log.LogWarning(JournalEvents.MemberLost, "This member has lost its connection to {Member}", title);
            }
            else if (isKnown)
            {
                log.LogInformation(JournalEvents.MemberBack, "This member is connected to {Member} again", title);
            }
        }
    }

    private void CompareSettings(Configuration before, Configuration now)
    {
        // A cluster's first values equal the member's own options, and are not logged as a change. But the first poll
        // may already find a later value, which is logged. The Raft node itself logs a new feature level.
        foreach (SharedSetting setting in SharedSetting.All.Where(one => one != SharedSetting.Level))
        {
            string name = setting.Name;
            bool isChanged = !before.Settings.IsEmpty || SharedSetting.Differing(now, own).Contains(setting);
            if (isChanged && now.Setting(name) is { } value && value != before.Setting(name))
            {
                log.LogInformation(JournalEvents.SettingChanged, "The setting {Name} is now '{Value}'", name, value);
            }
        }
    }

    private void Compare(Configuration before, Configuration now)
    {
        foreach (Member member in now.Members)
        {
            string title = Title(member);
            string role = RoleOf(member);
            if (before.Find(member.Id) is not { } was)
            {
                log.LogInformation(JournalEvents.MemberAdded, "{Member} is added with the role {Role}", title, role);
            }
            else if (was.Role != member.Role)
            {
                string old = RoleOf(was);
                log.LogInformation(
                    JournalEvents.RoleChanged,
                    "The role of {Member} changes from {Old} to {Role}",
                    title,
                    old,
                    role
                );
            }
        }

        foreach (Member member in before.Members.Where(member => now.Find(member.Id) is null))
        {
            connected.Remove(member.Id);
            string title = Title(member);
            log.LogInformation(JournalEvents.MemberRemoved, "{Member} is removed from the cluster", title);
        }
    }
}
