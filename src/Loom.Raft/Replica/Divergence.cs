namespace Loom.Raft.Replica;

/// <summary>What the hashes of all members say about this replica's state (rule S5).</summary>
internal enum DivergenceVerdict : byte
{
    /// <summary>Nothing shows that this replica is wrong, or too few members have reported to tell.</summary>
    None,

    /// <summary>This replica is wrong, because a strict majority of all members agrees on another state.</summary>
    Here,

    /// <summary>The states differ and no strict majority agrees: it cannot be decided which state is right.</summary>
    Undecided,
}

/// <summary>
/// Compares the members' hashes of their states, and decides whether this replica's state is wrong (rule S5).
/// </summary>
/// <remarks>
/// <para>Apply depends only on the log, so replicas must have the same rolling hash at the same index. Each member
/// sends its hash to all others at the same indexes. The reports for one index are called a round here.</para>
/// <para>A replica counts as wrong only against a strict majority of <i>all</i> members. A majority of those that have
/// reported would let two wrong replicas condemn a right one, while the other right ones are slow. The class reads no
/// clock, and gets the time as an argument.</para>
/// </remarks>
internal sealed class Divergence(MemberId self)
{
    /// <summary>
    /// How long to wait for missing reports after two hashes have differed, before the verdict is Undecided, in ns.
    /// </summary>
    public const long Timeout = 10_000_000_000;

    /// <summary>
    /// The max number of indexes whose reports are kept. A member that is further behind is compared at a later report.
    /// </summary>
    private const int MaxIndexes = 64;

    /// <summary>
    /// The undecided comparisons of the members' state hashes, one for each log index, ascending. Each holds at most
    /// one report of each member.
    /// </summary>
    private readonly List<Round> rounds = [];

    /// <summary>
    /// The lowest index at which this replica was found wrong, or no majority was found. It is 0 if neither has
    /// happened.
    /// </summary>
    public long FoundAt { get; private set; }

    /// <summary>
    /// The version of Loom of the members that disagree with this one at <see cref="FoundAt"/>. It is null if one of them
    /// runs this member's version, because the difference then has another cause.
    /// </summary>
    public string? OtherVersion { get; private set; }

    /// <summary>
    /// The highest index at which this replica had the same hash as a strict majority, or 0 if there is none yet.
    /// </summary>
    public long AgreedAt { get; private set; }

    /// <summary>
    /// The time at which <see cref="Validate"/> must be called for a comparison of hashes that still lacks some
    /// members' reports, or long.MaxValue if no hashes differ.
    /// </summary>
    public long Deadline => rounds.Count == 0 ? long.MaxValue : rounds.Min(r => r.Deadline);

    /// <summary>
    /// Adds the hash that a member had at an index. This replica's own hashes come here too. A report that is older
    /// than all kept indexes is dropped if there is no room for it.
    /// </summary>
    public void Add(long now, MemberId member, long index, UInt128 hash, string version = "")
    {
        int at = rounds.FindIndex(r => r.Index >= index);
        if (at < 0)
        {
            rounds.Add(new Round(index));
            at = rounds.Count - 1;
        }
        else if (rounds[at].Index != index)
        {
            rounds.Insert(at, new Round(index));
        }

        rounds[at].Add(now, member, hash, version);
        if (rounds.Count > MaxIndexes)
        {
            rounds.RemoveAt(0);
        }
    }

    /// <summary>
    /// Returns whether this replica's state is wrong, according to all undecided comparisons of the members' hashes,
    /// and forgets the comparisons that are decided.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="members">All members whose hashes count, which are the voters and the standbys.</param>
    public DivergenceVerdict Validate(long now, IReadOnlyList<MemberId> members)
    {
        DivergenceVerdict verdict = DivergenceVerdict.None;
        for (int i = rounds.Count - 1; i >= 0; i--)
        {
            DivergenceVerdict found = rounds[i].Validate(now, self, members, out bool settled, out bool agreed);
            if (agreed)
            {
                AgreedAt = Math.Max(AgreedAt, rounds[i].Index);
            }

            if (
                found == DivergenceVerdict.Here
                || (found == DivergenceVerdict.Undecided && verdict != DivergenceVerdict.Here)
            )
            {
                verdict = found;
                FoundAt = rounds[i].Index;
                OtherVersion = rounds[i].VersionOfOpponents(self);
                if (AgreedAt == FoundAt)
                {
                    // A member has replayed these entries with another result since, so that agreement no longer counts.
                    AgreedAt--;
                }
            }

            if (settled)
            {
                rounds.RemoveAt(i);
            }
        }

        return verdict;
    }

    /// <summary>
    /// Drops all reports, because this replica's state was replaced and they say nothing about the new one.
    /// </summary>
    public void Forget()
    {
        rounds.Clear();
        FoundAt = 0;
        OtherVersion = null;
        AgreedAt = 0;
    }

    private sealed class Round(long index)
    {
        private readonly List<(MemberId Member, UInt128 Hash, string Version)> reports = [];

        public long Index => index;

        public long Deadline { get; private set; } = long.MaxValue;

        public void Add(long now, MemberId member, UInt128 hash, string version)
        {
            reports.RemoveAll(r => r.Member == member);
            reports.Add((member, hash, version));
            if (Deadline == long.MaxValue && reports.Any(r => r.Hash != hash))
            {
                Deadline = now + Timeout;
            }
        }

        public DivergenceVerdict Validate(
            long now,
            MemberId self,
            IReadOnlyList<MemberId> members,
            out bool settled,
            out bool agreed
        )
        {
            reports.RemoveAll(r => !members.Contains(r.Member));
            int reported = reports.Count;
            settled = reported == members.Count;
            (UInt128 common, int commonCount) = MostCommon();
            agreed = 2 * commonCount > members.Count && reports.Exists(r => r.Member == self && r.Hash == common);
            if (Deadline == long.MaxValue)
            {
                return DivergenceVerdict.None;
            }

            if (commonCount == reported)
            {
                // The replicas that differed are not members any more.
                Deadline = long.MaxValue;
                return DivergenceVerdict.None;
            }

            if (2 * commonCount > members.Count)
            {
                bool here = reports.Exists(r => r.Member == self && r.Hash != common);
                settled |= here;

                // The majority has decided. A deadline that stayed in the past would keep the loop spinning.
                Deadline = long.MaxValue;
                return here ? DivergenceVerdict.Here : DivergenceVerdict.None;
            }

            bool isMajorityImpossible = 2 * (commonCount + members.Count - reported) <= members.Count;
            if (isMajorityImpossible || now >= Deadline)
            {
                settled = true;
                return DivergenceVerdict.Undecided;
            }

            return DivergenceVerdict.None;
        }

        public string? VersionOfOpponents(MemberId self)
        {
            (MemberId member, UInt128 hash, string version) = reports.Find(r => r.Member == self);
            string[] others = [.. reports.Where(r => r.Hash != hash).Select(r => r.Version).Distinct()];
            return member != self || others.Contains(version) ? null : string.Join(" and ", others);
        }

        private (UInt128 Hash, int Count) MostCommon()
        {
            (UInt128 Hash, int Count) best = default;
            foreach ((_, UInt128 hash, _) in reports)
            {
                int count = reports.Count(r => r.Hash == hash);
                if (count > best.Count)
                {
                    best = (hash, count);
                }
            }

            return best;
        }
    }
}
