namespace Loom.Raft.Model;

/// <summary>A term that has committed entries.</summary>
/// <param name="Term">Its number.</param>
/// <param name="Process">The random number of its leader's process. A disk that goes back cannot bring that again.</param>
/// <param name="First">The index of its first entry.</param>
internal readonly record struct LeaderTerm(long Term, ulong Process, long First);

/// <summary>A cluster that a state was restored from.</summary>
/// <param name="Id">Its id.</param>
/// <param name="TokenProof">Of its token, which its observers still have.</param>
internal readonly record struct EarlierCluster(ulong Id, ulong TokenProof);

/// <summary>
/// Which history a state belongs to: the terms that made it, and the clusters that it was restored from (H1, H2). It is
/// a function of the log, and travels in checkpoints, snapshots and backups.
/// <code>
/// u64 cluster │ i64 index │ i64 formed at │ u64 token proof
/// u32 n, n × (i64 term │ u64 process │ i64 first index) │ u32 n, n × (u64 cluster │ u64 token proof)
/// </code>
/// </summary>
internal sealed record Lineage
{
    /// <summary>A position of an older term counts as one of another history.</summary>
    public const int MaxTerms = 1024;

    public const int MaxEarlier = 64;

    public static Lineage Empty { get; } = new();

    /// <summary>0: none yet.</summary>
    public ulong Cluster { get; init; }

    /// <summary>The last entry that it covers.</summary>
    public long Index { get; init; }

    /// <summary>The <see cref="LeaderNote.StartedAt"/> of this cluster's first leader; 0: it has had none.</summary>
    public long FormedAt { get; init; }

    public ulong TokenProof { get; init; }

    /// <summary>Ascending, over all restores.</summary>
    public IReadOnlyList<LeaderTerm> Terms { get; init; } = [];

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<EarlierCluster> Earlier { get; init; } = [];

    public HistoryPosition Position =>
        Terms is [.., var last] ? new(Cluster, last.Process, last.Term, Index) : new(Cluster, 0, 0, Index);

    public Ancestry Ancestry => new(Cluster, FormedAt, [.. Earlier.Select(one => one.Id)]);

    /// <summary>This history has that entry and all before it. False also where this replica is only behind.</summary>
    public bool Contains(in HistoryPosition position)
    {
        long last = Index;
        for (int i = Terms.Count - 1; i >= 0 && Terms[i].Term >= position.Term; last = Terms[i--].First - 1)
        {
            if (Terms[i].Term == position.Term)
            {
                return Terms[i].Process == position.Leader && position.Index <= last;
            }
        }

        return position.Term == 0;
    }

    /// <summary>Returns the term of an entry of this history, or null if the entry is newer, or older than the terms that are kept.</summary>
    public long? TermAt(long index) =>
        index <= Index && Terms.LastOrDefault(one => one.First <= index) is { Term: > 0 } found ? found.Term : null;

    /// <summary>An earlier cluster had this token.</summary>
    public bool HadToken(ulong tokenHash) =>
        LeaderNote.ProofOf(tokenHash) is var proof && Earlier.Any(one => one.TokenProof == proof);

    /// <summary>With these consecutive committed entries. It passes over those that it covers.</summary>
    public Lineage After(IReadOnlyList<Entry> entries)
    {
        if (entries is not [.., var last] || last.Index <= Index)
        {
            return this;
        }

        Lineage next = this;
        for (int i = 0; i < entries.Count && next.Position.Term < last.Term; i++)
        {
            next = entries[i].Term > next.Position.Term ? next.Begin(entries[i]) : next;
        }

        return next with
        {
            Index = last.Index,
        };
    }

    /// <summary>What a new cluster begins with that is restored from this state.</summary>
    /// <param name="from">The cluster of the backup.</param>
    /// <param name="isCopy">The new cluster continues none, so no observer or client comes over.</param>
    public Lineage Restored(ulong from, bool isCopy) =>
        new()
        {
            Index = Index,
            Terms = Terms,
            Earlier = isCopy ? [] : [.. Earlier.TakeLast(MaxEarlier - 1), new(from, TokenProof)],
        };

    public void Encode(WireWriter writer)
    {
        writer.UInt64(Cluster);
        writer.Int64(Index);
        writer.Int64(FormedAt);
        writer.UInt64(TokenProof);
        writer.List(Terms, static (writer, term) =>
        {
            writer.Int64(term.Term);
            writer.UInt64(term.Process);
            writer.Int64(term.First);
        });
        writer.List(Earlier, static (writer, cluster) =>
        {
            writer.UInt64(cluster.Id);
            writer.UInt64(cluster.TokenProof);
        });
    }

    /// <exception cref="WireException">Not a lineage.</exception>
    public static Lineage Decode(ref WireReader reader) =>
        new()
        {
            Cluster = reader.UInt64(),
            Index = reader.Int64(),
            FormedAt = reader.Int64(),
            TokenProof = reader.UInt64(),
            Terms = reader.List(24, static (ref item) => new LeaderTerm(item.Int64(), item.UInt64(), item.Int64())),
            Earlier = reader.List(16, static (ref item) => new EarlierCluster(item.UInt64(), item.UInt64())),
        };

    private Lineage Begin(in Entry first)
    {
        LeaderNote note = LeaderNote.Of(first);
        return this with
        {
            FormedAt = FormedAt == 0 ? note.StartedAt : FormedAt,
            TokenProof = note.TokenProof,
            Terms = [.. Terms.TakeLast(MaxTerms - 1), new(first.Term, note.Process, first.Index)],
        };
    }
}
