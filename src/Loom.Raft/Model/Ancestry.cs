namespace Loom.Raft.Model;

/// <summary>
/// The clusters from which a cluster was restored. An observer or a client needs only this to describe its cluster, so
/// that it can follow a restored cluster and refuse an unrelated one (rule H2).
/// </summary>
/// <remarks><code>
/// u64 cluster │ i64 formed at │ u32 n, n × u64 earlier cluster
/// </code></remarks>
/// <param name="Cluster">The id of the cluster, or 0 if there is none yet.</param>
/// <param name="FormedAt">When the cluster's first leader started (<see cref="Lineage.FormedAt"/>).</param>
/// <param name="Earlier">The ids of the clusters from which this one was restored, the oldest first.</param>
internal sealed record Ancestry(ulong Cluster, long FormedAt, IReadOnlyList<ulong> Earlier)
{
    /// <summary>
    /// Returns whether this cluster replaces <paramref name="other"/>. It does if it was restored from that cluster, or
    /// if both were restored from a common earlier cluster and this one formed later. Only the second case depends on
    /// dates. A cluster never continues one that was restored from it.
    /// </summary>
    public bool Continues(Ancestry other) =>
        Cluster != other.Cluster
        && !other.Earlier.Contains(Cluster)
        && (Earlier.Contains(other.Cluster) || (FormedAt > other.FormedAt && Earlier.Any(other.Earlier.Contains)));

    /// <summary>
    /// Returns the reason why this cluster does not continue <paramref name="other"/>, as a clause without a final
    /// period.
    /// </summary>
    public string WhyNot(Ancestry other) =>
        other.Earlier.Contains(Cluster)
            ? $"its cluster {Cluster:x} is an old one, and {other.Cluster:x} has replaced it"
        : Earlier.Any(other.Earlier.Contains)
            ? $"its cluster {Cluster:x} comes from an earlier restore than {other.Cluster:x}"
        : $"its cluster {Cluster:x} does not continue {other.Cluster:x}. It is new, unrelated, or a copy that was restored without --replaces (LoomOptions.ReplacesCluster)";

    public void Encode(WireWriter writer)
    {
        writer.UInt64(Cluster);
        writer.Int64(FormedAt);
        writer.List(Earlier, static (writer, cluster) => writer.UInt64(cluster));
    }

    /// <summary>Reads an ancestry that <see cref="Encode"/> has written.</summary>
    /// <exception cref="WireException">The bytes are not a valid ancestry.</exception>
    public static Ancestry Decode(ref WireReader reader) =>
        new(
            reader.UInt64(),
            reader.Int64(),
            reader.List(8, static (ref item) => item.UInt64(), Lineage.MaxEarlier, "earlier clusters")
        );
}
