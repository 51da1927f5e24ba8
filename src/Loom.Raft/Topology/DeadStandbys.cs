using System.Globalization;
using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// Decides when the leader removes a standby that has been dead for long, so that dead members do not fill up the
/// cluster (rule E15).
/// </summary>
/// <remarks>
/// <para>A standby's silence counts only while the leader hears another member of its datacenter, so a datacenter that
/// is merely cut off keeps its standbys. The delay can outlast a leader, since each deployment brings a new one. So the
/// configuration records since when each standby is dead, in cluster time.</para>
/// <para>The class reads no clock and does no I/O. The time comes from <see cref="MemberHealth"/>.</para>
/// </remarks>
/// <param name="members">The health of the members, as the leader sees it.</param>
internal sealed class DeadStandbys(MemberHealth members)
{
    /// <summary>
    /// The name of the setting that records since when each standby is dead. Its value is a list of "id=seconds",
    /// separated by commas.
    /// </summary>
    public const string Record = "dead-standbys";

    private const long Second = 1_000_000_000;
    private const long LongestProof = 300 * Second;

    // This many standbys fit into one setting. Further ones are recorded when these are gone.
    private const int MostRecorded = 32;

    private readonly SortedDictionary<MemberId, long> heardByOthersAt = [];
    private long watchedSince = long.MinValue;
    private long watchedAt;

    /// <summary>
    /// Returns the members whose signs of life show that the network reaches this member's location. They are the other
    /// members of its datacenter, or all others if it names no datacenter.
    /// </summary>
    public static IEnumerable<Member> WitnessesOf(Configuration current, Member member)
    {
        Member[] others = [.. current.Members.Where(m => m.Id != member.Id && m.Incarnation != 0)];
        return member.NamesNoDatacenter && others.All(m => m.Datacenter != member.Datacenter)
            ? others
            : others.Where(m => m.Datacenter == member.Datacenter);
    }

    /// <summary>
    /// Returns whether one of these peers has a connection with the member. If so, the member is alive, even if the
    /// leader is cut off from it.
    /// </summary>
    public static bool IsHeardBy(IEnumerable<PeerView> peers, Configuration current, MemberId id) =>
        peers.Any(peer => peer.Id != id && new VoterBits(current, peer.Hears).Contains(id));

    /// <summary>Forgets how long the standbys were observed, because this member is not the leader.</summary>
    public void Forget() => watchedSince = long.MinValue;

    /// <summary>
    /// Notes that the leader has checked the members again. After a long gap the observation of silent standbys starts
    /// over, because time in which this process did not run says nothing about a standby.
    /// </summary>
    /// <param name="longestGap">The longest time between two calls that still counts as continuous, in
    /// nanoseconds.</param>
    public void Watch(long longestGap)
    {
        bool isNew = watchedSince == long.MinValue || members.Now - watchedAt > longestGap;
        if (isNew)
        {
            watchedSince = members.Now;
        }

        watchedAt = members.Now;
    }

    /// <summary>
    /// Returns the advice to remove a standby, to update the record of dead standbys, or to wait. Returns null if no
    /// standby is dead.
    /// </summary>
    /// <param name="current">The configuration in force. It is committed, and not joint.</param>
    /// <param name="delay">How long a standby must be dead before it is removed, in nanoseconds.</param>
    /// <param name="failoverDelay">The autopilot's delay for moving a vote, in nanoseconds. A lost vote must move
    /// before any member is removed.</param>
    /// <param name="clusterTime">The cluster time, which continues from one leader to the next, in nanoseconds.</param>
    public AutopilotAdvice? Next(Configuration current, long delay, long failoverDelay, long clusterTime)
    {
        // Each leader must see the silence itself for this long, whatever the record says, because an earlier leader
        // may have failed before it could clear the record.
        long proof = Math.Max(Math.Min(delay / 4, LongestProof), 2 * failoverDelay);
        NoteWhatOthersHear(current);
        SortedDictionary<MemberId, long> since = DeadSince(current, proof, clusterTime);
        Member[] dead =
        [
            .. current
                .Members.Where(m => since.ContainsKey(m.Id) && SeenDeadFor(current, m) >= proof)
                .OrderBy(m => since[m.Id]),
        ];
        long deadFor = dead.Length == 0 ? 0 : clusterTime - since[dead[0].Id];
        if (dead.Length > 0 && deadFor >= delay)
        {
            _ = since.Remove(dead[0].Id);
            Configuration without = current with { Members = [.. current.Members.Where(m => m.Id != dead[0].Id)] };
            return new AutopilotAdvice(
                WithRecord(StandIns.Settle(current, without), since),
                $"{Silence()}: it is removed from the cluster."
            );
        }

        Configuration recorded = WithRecord(current, since);
        return recorded.Setting(Record) != current.Setting(Record)
                ? new AutopilotAdvice(
                    recorded,
                    $"The cluster records which standbys are dead: {Names(current, since)}."
                )
            : dead.Length > 0
                ? new AutopilotAdvice(null, $"{Silence()}. It is removed in {AutopilotAdvice.Text(delay - deadFor)}.")
            : null;

        string Silence() => $"{dead[0].Label} has been unheard for {AutopilotAdvice.Text(deadFor)}";
    }

    private static string Names(Configuration current, SortedDictionary<MemberId, long> since) =>
        since.Count == 0 ? "none" : AutopilotAdvice.Names(current.Members.Where(m => since.ContainsKey(m.Id)));

    /// <summary>
    /// Returns whether the member is a standby that may be removed automatically. One that has never connected stays,
    /// because an operator has planned it. One that shares its name stays too, because the other member is about to
    /// replace it (rule E1).
    /// </summary>
    private static bool MayBeRemoved(Configuration current, Member member) =>
        member.Role.IsStandby() && member.Incarnation != 0 && current.Members.Count(m => m.Name == member.Name) == 1;

    /// <summary>
    /// Notes which missing members other members still hear. Otherwise a single restart would get a standby removed
    /// that only the leader has not heard for a day.
    /// </summary>
    private void NoteWhatOthersHear(Configuration current)
    {
        foreach (MemberId gone in heardByOthersAt.Keys.Where(id => current.Find(id) is null).ToArray())
        {
            _ = heardByOthersAt.Remove(gone);
        }

        foreach (PeerView missing in members.Peers.Where(peer => peer.IsMissing))
        {
            if (IsHeardBy(members.Peers.Where(peer => !peer.IsMissing), current, missing.Id))
            {
                heardByOthersAt[missing.Id] = members.Now;
            }
        }
    }

    /// <summary>
    /// Returns how long neither the leader nor any member that it hears has heard this standby, in nanoseconds.
    /// </summary>
    private long UnheardFor(Member standby) =>
        heardByOthersAt.TryGetValue(standby.Id, out long at)
            ? Math.Min(members.UnheardFor(standby.Id), members.Now - at)
            : members.UnheardFor(standby.Id);

    private SortedDictionary<MemberId, long> DeadSince(Configuration current, long proof, long clusterTime)
    {
        SortedDictionary<MemberId, long> recorded = Read(current.Setting(Record));
        SortedDictionary<MemberId, long> since = [];
        foreach (Member standby in current.Members.Where(m => MayBeRemoved(current, m)))
        {
            if (recorded.TryGetValue(standby.Id, out long then) && !EndsRecord(current, standby, proof))
            {
                since[standby.Id] = then;
            }
            else if (UnheardFor(standby) >= proof && SeenDeadFor(current, standby) is var seen && seen >= proof)
            {
                since[standby.Id] = Math.Max(0, clusterTime - seen);
            }
        }

        return since;
    }

    /// <summary>
    /// Returns whether a standby must be dropped from the cluster's record of dead standbys, because it was heard
    /// within the last <paramref name="proof"/> nanoseconds, or this leader has heard nothing of its datacenter for
    /// that long. A new leader counts all members as just heard, and that alone does not end a record.
    /// </summary>
    private bool EndsRecord(Configuration current, Member standby, long proof) =>
        UnheardFor(standby) < Math.Min(proof, members.Now - watchedSince)
        || WitnessesOf(current, standby).All(witness => members.UnheardFor(witness.Id) >= proof);

    private long SeenDeadFor(Configuration current, Member standby) =>
        Math.Min(
            Math.Min(UnheardFor(standby), members.Now - watchedSince),
            WitnessesOf(current, standby).Select(witness => members.WellFor(witness.Id)).DefaultIfEmpty().Max()
        );

    private static Configuration WithRecord(Configuration current, SortedDictionary<MemberId, long> since)
    {
        IEnumerable<string> entries = since
            .OrderBy(one => Seconds(one.Value))
            .Take(MostRecorded)
            .Select(one => string.Create(CultureInfo.InvariantCulture, $"{one.Key.Value:x}={Seconds(one.Value)}"));
        return since.Count == 0
            ? current with
            {
                Settings = current.Settings.Remove(Record),
            }
            : current.WithSetting(Record, string.Join(',', entries)) ?? current;

        static long Seconds(long nanoseconds) => (nanoseconds + Second - 1) / Second;
    }

    private static SortedDictionary<MemberId, long> Read(string? text)
    {
        SortedDictionary<MemberId, long> since = [];
        foreach (string entry in ClusterSettings.Names(text ?? ""))
        {
            if (
                entry.Split('=') is [string id, string time]
                && ulong.TryParse(id, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong member)
                && uint.TryParse(time, NumberStyles.None, CultureInfo.InvariantCulture, out uint seconds)
            )
            {
                since[new MemberId(member)] = seconds * Second;
            }
        }

        return since;
    }
}
