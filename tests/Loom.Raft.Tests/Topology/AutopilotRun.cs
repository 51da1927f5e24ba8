using Loom.Raft.Consensus;
using Loom.Raft.Consensus.Membership;
using Loom.Raft.Topology;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>
/// An autopilot whose changes are made at once, on a leader that looks four times a second. Each change is checked: it
/// never lowers what may be lost, and never lets one datacenter acknowledge writes alone.
/// </summary>
internal sealed class AutopilotRun
{
    private const long Second = 1_000_000_000;
    private const long End = 6000;

    private readonly SortedDictionary<MemberId, PeerView> peers;
    private readonly SortedSet<MemberId> away = [];
    private readonly MemberHealth members = new();
    private readonly long gap;
    private readonly Autopilot autopilot;
    private long now = Second;
    private long slept;

    /// <param name="initial">The members. The first one leads.</param>
    /// <param name="timeout">Seconds until a silent voter gives its vote away.</param>
    /// <param name="gap">Seconds until a silent member is taken for away.</param>
    public AutopilotRun(Configuration initial, int timeout = 30, int gap = 1)
    {
        this.gap = gap * Second;
        Current = initial;
        peers = new(
            initial.Members.ToDictionary(
                m => m.Id,
                m => new PeerView(m.Id, End, End + 1, Second, 0, Replicating: true, NeedsSnapshot: false, Forgot: false)
            )
        );
        autopilot = new Autopilot(timeout * Second, members);
    }

    public Configuration Current { get; private set; }

    public MemberId Leader { get; private set; } = new(1);

    public bool IsSettled { get; set; } = true;

    /// <summary>Seconds until a dead standby is removed; 0: never.</summary>
    public long RemovalDelay
    {
        get => autopilot.RemovalDelay / Second;
        set => autopilot.RemovalDelay = value * Second;
    }

    public int Changes { get; private set; }

    public string LastChange { get; private set; } = "";

    public string Reason { get; private set; } = "";

    public string Voters => string.Join(' ', Current.Voters);

    /// <summary>As <see cref="Placements"/> reads it.</summary>
    public string Roles =>
        string.Join(
            ' ',
            Current.Members.Select(m =>
                m.Role switch
                {
                    MemberRole.Voter => "",
                    MemberRole.Standby => "~",
                    _ => $"{m.Role} ",
                } + m.Datacenter
            )
        );

    public void Away(params ulong[] ids) => away.UnionWith(ids.Select(id => new MemberId(id)));

    public void Back(params ulong[] ids) => away.ExceptWith(ids.Select(id => new MemberId(id)));

    /// <summary>An operator's change, with any risk.</summary>
    public void Change(params MemberStep[] steps) =>
        Current = new MembershipPlan(Current, _ => true).Apply(new MembershipChange(steps)).Wanted!;

    public void See(ulong id, Func<PeerView, PeerView> change) =>
        peers[new MemberId(id)] = change(peers[new MemberId(id)]);

    public bool CanCommit => FurtherLosses.CanCommit(Current, away);

    public MemberId Present(IEnumerable<MemberId> members) => members.First(id => !away.Contains(id));

    /// <summary>
    /// Another member begins to lead, and has heard all of them at that moment, as far as it knows.
    /// </summary>
    public void Lead(MemberId leader)
    {
        Leader = leader;
        members.Forget();
        autopilot.Forget();
        foreach (MemberId id in peers.Keys.ToArray())
        {
            peers[id] = peers[id] with { LastHeard = now };
        }
    }

    public void Pass(int seconds, int looksEachMinute = 240)
    {
        for (int i = 0; i < seconds * looksEachMinute / 60; i++)
        {
            now += 60 * Second / looksEachMinute;
            foreach (MemberId id in peers.Keys.Where(id => !away.Contains(id)).ToArray())
            {
                peers[id] = peers[id] with { LastHeard = now };
            }

            Tick();
        }
    }

    /// <summary>All machines sleep. The clock goes on, and cluster time does not.</summary>
    public void Sleep(int seconds) => (now, slept) = (now + (seconds * Second), slept + (seconds * Second));

    /// <summary>What the leader does when a member comes with another directory and has caught up.</summary>
    public void Replace(Member newcomer)
    {
        peers[newcomer.Id] = new PeerView(newcomer.Id, End, End + 1, now, 0, true, false, false);
        for (int i = 0; i < 2; i++)
        {
            Current = Replacement
                .Next(Current, [newcomer], [.. peers.Values], Leader, End, 5 * Second, now)!
                .Configuration;
        }
    }

    private void Tick()
    {
        members.Tick(
            Leader,
            [
                .. peers
                    .Values.Where(p => p.Id != Leader)
                    .Select(p => p with { IsMissing = p.IsMissing || now - p.LastHeard > gap }),
            ],
            End,
            now
        );
        AutopilotAdvice advice = autopilot.Tick(Current, IsSettled, clusterTime: now - slept);
        Reason = advice.Reason;
        if (advice.Change is not { } change)
        {
            return;
        }

        // Additional votes that end take the additional tolerance of members with them.
        bool endsLoan = change.Voters.Count() == Current.Voters.Count() - 2;
        Assert.That(
            new ChangeProof(Current, change, away).Refusal(endsLoan ? "the loan ends" : null),
            Is.Null,
            advice.Reason
        );
        Assert.That(
            PlacementProof.Of(change).AnyDatacenters,
            Is.AtLeast(Math.Min(1, PlacementProof.Of(Current).AnyDatacenters)),
            advice.Reason
        );
        Assert.That(Placements.NeedsTwoDatacenters(change) || !Placements.NeedsTwoDatacenters(Current), advice.Reason);
        Assert.That(JointConsensus.Towards(Current, change), Is.Not.Null, advice.Reason);
        (Current, LastChange, Reason) = (change, advice.Reason, "");
        Changes++;
        if (change.Find(Leader)?.Role != MemberRole.Voter)
        {
            // The core hands leadership over before such a change.
            Lead(Present(change.Voters));
        }
    }
}
