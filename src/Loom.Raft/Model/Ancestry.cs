namespace Loom.Raft.Model;

/// <summary>
/// Which clusters a cluster was restored from. It is all that an observer or a client must tell of its own cluster (H2).
/// <code>
/// u64 cluster │ i64 formed at │ u32 n, n × u64 earlier cluster
/// </code>
/// </summary>
/// <param name="Cluster">0: none yet.</param>
/// <param name="FormedAt">See <see cref="Lineage.FormedAt"/>.</param>
/// <param name="Earlier">The oldest first.</param>
internal sealed record Ancestry(ulong Cluster, long FormedAt, IReadOnlyList<ulong> Earlier)
{
    /// <summary>
    /// This cluster takes the place of the other: it was restored from it, or later than it from a common earlier one.
    /// Only the second case goes by dates. No cluster continues one that was restored from it.
    /// </summary>
    public bool Continues(Ancestry other) =>
        Cluster != other.Cluster
        && !other.Earlier.Contains(Cluster)
        && (Earlier.Contains(other.Cluster) || (FormedAt > other.FormedAt && Earlier.Any(other.Earlier.Contains)));

    /// <summary>Why this cluster does not continue the other, without a point.</summary>
    public string WhyNot(Ancestry other) =>
        other.Earlier.Contains(Cluster)
            ? $"its cluster {Cluster:x} is an old one, and {other.Cluster:x} has replaced it"
        : Earlier.Any(other.Earlier.Contains)
            ? $"its cluster {Cluster:x} comes from an earlier restore than {other.Cluster:x}"
        : $"its cluster {Cluster:x} does not continue {other.Cluster:x}. It is new, unrelated, or a copy that was restored with --bump-revision 0";

    public void Encode(WireWriter writer)
    {
        writer.UInt64(Cluster);
        writer.Int64(FormedAt);
        writer.List(Earlier, static (writer, cluster) => writer.UInt64(cluster));
    }

    /// <exception cref="WireException">Not an ancestry.</exception>
    public static Ancestry Decode(ref WireReader reader) =>
        new(
            reader.UInt64(),
            reader.Int64(),
            reader.List(8, static (ref item) => item.UInt64(), Lineage.MaxEarlier, "earlier clusters")
        );
}
