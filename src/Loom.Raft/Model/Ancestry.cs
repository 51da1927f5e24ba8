namespace Loom.Raft.Model;

/// <summary>
/// The clusters from which a cluster was restored. An observer or a client needs only this to describe its cluster, so
/// that a server can tell whether it has replaced that cluster, or is unrelated to it (rule H2).
/// </summary>
/// <remarks><code>
/// u64 cluster │ u32 n, n × u64 earlier cluster
/// </code></remarks>
/// <param name="Cluster">The id of the cluster, or 0 if there is none yet.</param>
/// <param name="Earlier">The ids of the clusters from which this one was restored, the oldest first.</param>
internal sealed record Ancestry(ulong Cluster, IReadOnlyList<ulong> Earlier)
{
    /// <summary>
    /// Returns whether this cluster replaces <paramref name="other"/>, because it was restored from that cluster,
    /// directly or through others. Of two clusters that were restored from the same one, neither continues the other.
    /// </summary>
    public bool Continues(Ancestry other) => Earlier.Contains(other.Cluster);

    /// <summary>
    /// Returns the reason why this cluster does not continue <paramref name="other"/>, as a clause without a final
    /// period.
    /// </summary>
    public string WhyNot(Ancestry other) =>
        other.Earlier.Contains(Cluster)
            ? $"its cluster {Cluster:x} is an old one, and {other.Cluster:x} has replaced it"
        : Earlier.Any(other.Earlier.Contains)
            ? $"its cluster {Cluster:x} comes from another restore than {other.Cluster:x}. If that cluster is the right one, restart this process"
        : $"its cluster {Cluster:x} does not continue {other.Cluster:x}. It is new, unrelated, or a copy that was restored without --replaces (LoomOptions.ReplacesCluster)";

    public void Encode(WireWriter writer)
    {
        writer.UInt64(Cluster);
        writer.List(Earlier, static (writer, cluster) => writer.UInt64(cluster));
    }

    /// <summary>Reads an ancestry that <see cref="Encode"/> has written.</summary>
    /// <exception cref="WireException">The bytes are not a valid ancestry.</exception>
    public static Ancestry Decode(ref WireReader reader) =>
        new(
            reader.UInt64(),
            reader.List(8, static (ref item) => item.UInt64(), Lineage.MaxEarlier, "earlier clusters")
        );
}
