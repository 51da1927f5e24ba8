namespace Loom.Raft.Model;

/// <summary>A term that has committed entries, and the process that led it.</summary>
/// <param name="Term">The number of the term.</param>
/// <param name="Process">The random number of the leader's process. It does not repeat even if a disk is reset to an
/// older copy.</param>
/// <param name="First">The index of the term's first entry.</param>
internal readonly record struct LeaderTerm(long Term, ulong Process, long First);

/// <summary>A cluster from which a state was restored.</summary>
/// <param name="Id">The id of that cluster.</param>
/// <param name="TokenProof">A hash of that cluster's token (<see cref="LeaderNote.ProofOf"/>). Its observers still
/// present that token.</param>
internal readonly record struct EarlierCluster(ulong Id, ulong TokenProof);

/// <summary>
/// Records which history a state belongs to: the terms that produced it, and the clusters from which it was restored.
/// With it, a replica can tell whether an entry that an observer or a client has seen is still part of the cluster's
/// history (rules H1 and H2). It is computed from the log alone, and is stored in checkpoints, snapshots and backups.
/// <code>
/// u64 cluster │ i64 index │ u64 token proof │ u64 copy of
/// u32 n, n × (i64 term │ u64 process │ i64 first index) │ u32 n, n × (u64 cluster │ u64 token proof)
/// </code>
/// </summary>
internal sealed record Lineage
{
    /// <summary>
    /// The number of recent terms that a lineage records. An entry of an older term cannot be recognized, and counts as
    /// belonging to another history.
    /// </summary>
    public const int MaxTerms = 1024;

    public const int MaxEarlier = 64;

    public static Lineage Empty { get; } = new();

    /// <summary>The id of the cluster, or 0 if there is none yet.</summary>
    public ulong Cluster { get; init; }

    /// <summary>The index of the last committed entry whose term this lineage records.</summary>
    public long Index { get; init; }

    /// <summary>The <see cref="LeaderNote.TokenProof"/> of this cluster's leaders, or 0 if it has had no leader yet.</summary>
    public ulong TokenProof { get; init; }

    /// <summary>The id of the cluster of which this one is a restored copy, or 0 if it is no copy.</summary>
    public ulong CopyOf { get; init; }

    /// <summary>The most recent terms in ascending order, including those from before a restore.</summary>
    public IReadOnlyList<LeaderTerm> Terms { get; init; } = [];

    /// <summary>The clusters from which the state was restored, the oldest first.</summary>
    public IReadOnlyList<EarlierCluster> Earlier { get; init; } = [];

    public HistoryPosition Position =>
        Terms is [.., var last] ? new(Cluster, last.Process, last.Term, Index) : new(Cluster, 0, 0, Index);

    public Ancestry Ancestry => new(Cluster, [.. Earlier.Select(one => one.Id)]);

    /// <summary>
    /// Returns whether the log that produced this state has the entry that <paramref name="position"/> identifies, and
    /// thus all entries before it. It also returns false if this replica merely has not reached that entry yet.
    /// </summary>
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

    /// <summary>
    /// Returns the term of the committed entry at an index, or null if the entry is newer than this lineage, or older
    /// than the terms that are kept.
    /// </summary>
    public long? TermAt(long index) =>
        index <= Index && Terms.LastOrDefault(one => one.First <= index) is { Term: > 0 } found ? found.Term : null;

    /// <summary>Returns the position of a committed entry, or null where <see cref="TermAt"/> does.</summary>
    public HistoryPosition? PositionAt(long index) =>
        TermAt(index) is { } term ? new(Cluster, Terms.Last(one => one.Term == term).Process, term, index) : null;

    /// <summary>Returns whether this is the cluster with that id, or has replaced it.</summary>
    public bool IsOrReplaces(ulong cluster) => Cluster == cluster || Earlier.Any(one => one.Id == cluster);

    /// <summary>Returns whether one of the earlier clusters had the token with this hash.</summary>
    public bool HadToken(ulong tokenHash) =>
        LeaderNote.ProofOf(tokenHash) is var proof && Earlier.Any(one => one.TokenProof == proof);

    /// <summary>
    /// Returns a copy of this lineage that also records these consecutive committed entries and their terms. Entries
    /// that it already covers are skipped.
    /// </summary>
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

    /// <summary>Returns the lineage with which a new cluster starts when it is restored from this state.</summary>
    /// <param name="from">The id of the cluster that made the backup.</param>
    /// <param name="isCopy">True if the new cluster is an independent copy. It then continues no other cluster, so it
    /// ends no observer or client.</param>
    public Lineage Restored(ulong from, bool isCopy) =>
        new()
        {
            Index = Index,
            Terms = Terms,
            CopyOf = isCopy ? from : 0,
            Earlier = isCopy ? [] : [.. Earlier.TakeLast(MaxEarlier - 1), new(from, TokenProof)],
        };

    public void Encode(WireWriter writer)
    {
        writer.UInt64(Cluster);
        writer.Int64(Index);
        writer.UInt64(TokenProof);
        writer.UInt64(CopyOf);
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

    /// <summary>Reads a lineage that <see cref="Encode"/> has written.</summary>
    /// <exception cref="WireException">The bytes are not a valid lineage.</exception>
    public static Lineage Decode(ref WireReader reader) =>
        new()
        {
            Cluster = reader.UInt64(),
            Index = reader.Int64(),
            TokenProof = reader.UInt64(),
            CopyOf = reader.UInt64(),
            Terms = reader.List(24, static (ref item) => new LeaderTerm(item.Int64(), item.UInt64(), item.Int64())),
            Earlier = reader.List(16, static (ref item) => new EarlierCluster(item.UInt64(), item.UInt64())),
        };

    private Lineage Begin(in Entry first)
    {
        LeaderNote note = LeaderNote.Of(first);
        return this with
        {
            TokenProof = note.TokenProof,
            Terms = [.. Terms.TakeLast(MaxTerms - 1), new(first.Term, note.Process, first.Index)],
        };
    }
}
