namespace Loom.Raft.Snapshots;

/// <summary>Chooses the member to ask for a snapshot next (rule S4).</summary>
/// <remarks>
/// <para>Members of the same datacenter come first, and then the nearest by round trip. The leader is asked only when
/// no other member can serve. A member that has refused or failed is skipped for a while.</para>
/// <para>Only one transfer should enter a datacenter at a time. If two of its members need a snapshot, the one with the
/// lower id downloads it from another datacenter. The other waits as long as that download makes progress, and then
/// copies locally. A member never waits for a higher id, so no two members wait for each other.</para>
/// <para>The class reads no clock: the time is an argument.</para>
/// </remarks>
internal sealed class SourceChoice(MemberId self)
{
    private const long Second = 1_000_000_000;

    /// <summary>
    /// How long the download of a member in the same datacenter may make no progress before this member stops waiting
    /// for it. <see cref="NeighbourLimit"/> bounds the whole wait.
    /// </summary>
    private const long StandstillLimit = 15 * Second;
    private const long NeighbourLimit = 300 * Second;

    /// <summary>How long to wait for members that are merely busy, before the leader is asked instead.</summary>
    private const long LeaderTimeout = 30 * Second;

    private readonly SortedDictionary<MemberId, Experience> experiences = [];
    private long since = long.MinValue;

    /// <summary>Starts the search for a new snapshot, and forgets all earlier refusals and failures.</summary>
    public void Begin(long now)
    {
        experiences.Clear();
        since = now;
    }

    /// <summary>
    /// Returns the member to ask for a snapshot now, or null if the caller should wait and try again.
    /// </summary>
    public MemberId? Next(long now, IReadOnlyList<SourceCandidate> candidates)
    {
        SourceCandidate[] there = [.. candidates.Where(c => c.Id != self && c.Connected)];
        SourceCandidate[] ready =
        [
            .. there
                .Where(c => BarredUntil(c.Id) <= now)
                .OrderBy(c => c.SameDatacenter ? 0 : 1)
                .ThenBy(c => double.IsNaN(c.RttMilliseconds) ? double.MaxValue : c.RttMilliseconds)
                .ThenBy(c => c.Id),
        ];
        if (there.Any(c => c.SameDatacenter && IsWaitedFor(now, c.Id)))
        {
            ready = [.. ready.Where(c => c.SameDatacenter)];
        }
        foreach (SourceCandidate candidate in ready)
        {
            if (!candidate.IsLeader)
            {
                return candidate.Id;
            }
        }
        bool anotherWill =
            now - since < LeaderTimeout
            && there.Any(c =>
                !c.IsLeader
                && experiences.GetValueOrDefault(c.Id)?.Refused is RefusalReason.Busy or RefusalReason.Fetching
            );
        return anotherWill || ready.Length == 0 ? null : ready[0].Id;
    }

    /// <summary>
    /// Returns whether the search has lasted more than five seconds, and no connected member has a state to send or is
    /// receiving one.
    /// </summary>
    public bool IsExhausted(long now, IReadOnlyList<SourceCandidate> candidates) =>
        now - since > 5 * Second
        && candidates
            .Where(c => c.Id != self && c.Connected)
            .All(c =>
                experiences.GetValueOrDefault(c.Id)
                    is { Refused: RefusalReason.TooOld or RefusalReason.Failed }
                        or { Refused: RefusalReason.Fetching, Bytes: 0 }
            );

    /// <summary>Records a member's refusal. The reason decides how long that member is skipped.</summary>
    public void Refused(long now, MemberId source, SnapshotRefusal refusal)
    {
        Experience of = Of(source);
        if (
            refusal.Reason == RefusalReason.Fetching
            && (of.Refused != RefusalReason.Fetching || refusal.Bytes != of.Bytes)
        )
        {
            if (of.Refused != RefusalReason.Fetching && of.FetchingSince == 0)
            {
                of.FetchingSince = now;
            }
            of.Bytes = refusal.Bytes;
            of.MovedAt = now;
        }
        of.Refused = refusal.Reason;
        of.BarredUntil =
            now
            + refusal.Reason switch
            {
                RefusalReason.Unknown or RefusalReason.Expired => 0,
                RefusalReason.Fetching => Second,
                RefusalReason.Busy => 2 * Second,
                RefusalReason.TooOld => 5 * Second,
                RefusalReason.Closing => 5 * Second,
                _ => 60 * Second,
            };
    }

    /// <summary>
    /// Records that a member could not be reached, or that its connections broke too often. It is skipped for 10
    /// seconds.
    /// </summary>
    public void Unreachable(long now, MemberId source) => Bar(source, now + 10 * Second);

    /// <summary>Records that a member has sent a damaged snapshot. It is not asked again for five minutes.</summary>
    public void Damaged(long now, MemberId source) => Bar(source, now + 300 * Second);

    private void Bar(MemberId source, long until)
    {
        Experience of = Of(source);
        of.Refused = RefusalReason.Failed;
        of.BarredUntil = until;
    }

    private bool IsWaitedFor(long now, MemberId id) =>
        id < self
        && experiences.GetValueOrDefault(id) is { Refused: RefusalReason.Fetching } of
        && now - of.MovedAt < StandstillLimit
        && now - of.FetchingSince < NeighbourLimit;

    private long BarredUntil(MemberId id) => experiences.GetValueOrDefault(id)?.BarredUntil ?? long.MinValue;

    private Experience Of(MemberId id)
    {
        if (!experiences.TryGetValue(id, out Experience? of))
        {
            experiences.Add(id, of = new Experience());
        }
        return of;
    }

    private sealed class Experience
    {
        public long BarredUntil { get; set; } = long.MinValue;

        public RefusalReason Refused { get; set; }

        /// <summary>
        /// When the member first said that it is downloading a snapshot itself, or 0 if it never did.
        /// </summary>
        public long FetchingSince { get; set; }

        public long Bytes { get; set; }

        public long MovedAt { get; set; }
    }
}
