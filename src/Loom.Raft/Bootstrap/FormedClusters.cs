using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Keeps an empty directory from forming a second cluster. It collects the existing clusters that the directory hears
/// of, and chooses the one to join (rule N6).
/// </summary>
/// <remarks>
/// <para>A member's options may be older than the membership of its cluster, so its list alone does not prove that no
/// cluster exists. But the members of a cluster dial each other all the time. So an empty directory first listens, and
/// forms nothing once it has heard one of them.</para>
/// <para>The class only decides, and does no I/O. It is not thread-safe.</para>
/// </remarks>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="match">Says whether a peer's cluster could be this member's.</param>
/// <param name="isListening">True if the host has yet to call <see cref="EndListening"/>.</param>
internal sealed class FormedClusters(OwnCluster cluster, ClusterMatch match, bool isListening)
{
    /// <summary>
    /// The maximum number of formed peers that are remembered. Further ones are ignored, because the first ones already
    /// prevent a formation.
    /// </summary>
    private const int MaxWitnesses = 256;

    private readonly List<Witness> witnesses = [];
    private bool isListening = isListening;

    /// <summary>
    /// How strong the evidence is that this empty data directory belongs to a cluster that it has heard of, the weakest
    /// first.
    /// </summary>
    private enum Claim
    {
        /// <summary>
        /// A member of the cluster has dialled this member by its name, but this member's list of members or its token
        /// is that of another cluster.
        /// </summary>
        Foreign,

        /// <summary>
        /// A member of the cluster has dialled this member, and the cluster was formed with this member's list of
        /// members, or that list names no other member.
        /// </summary>
        Calls,

        /// <summary>The cluster responds at an address from the list of members in this member's options.</summary>
        Listed,
    }

    /// <summary>
    /// The id of the existing cluster to which this data directory belongs, according to the handshakes so far. It is
    /// null if no cluster was heard, or if it is unclear which one is meant.
    /// </summary>
    public ulong? Own => Strongest() is [{ Claim: not Claim.Foreign } only] ? only.Cluster : null;

    /// <summary>
    /// The id of the existing cluster that this member should join. It is null until all members of that cluster have
    /// had the time to dial this one.
    /// </summary>
    public ulong? Chosen => isListening ? null : Own;

    /// <summary>
    /// A text that says why the clusters that were heard let this directory neither form nor join one, or null if there
    /// is no such conflict.
    /// </summary>
    public string? Obstacle =>
        Strongest() switch
        {
            [{ Refusal: { } reason }, ..] => reason,
            [{ Claim: Claim.Foreign } first, ..] =>
                $"{first.Name} of the cluster {first.Cluster:x} calls {cluster.Self.Name}, but the list or the token of {cluster.Self.Name} is not that cluster's. "
                    + $"To join that cluster, start {cluster.Self.Name} with its members and its token. To form a new one, give all new members a new --initial-cluster-token (LoomOptions.ClusterToken)",
            [var first, var second, ..] =>
                $"two clusters with one token have a member {cluster.Self.Name}: {first.Cluster:x} with {first.Name}, and {second.Cluster:x} with {second.Name}. "
                    + $"This data directory joins neither. Stop the members of the cluster that is out of use, then start {cluster.Self.Name} again",
            _ => null,
        };

    /// <summary>Records that every member that knows this one has had the time to call.</summary>
    public void EndListening() => isListening = false;

    /// <summary>Returns whether this directory may take part in forming a cluster.</summary>
    /// <param name="proposal">The cluster id of the proposal to which it has agreed, or 0 if there is none.</param>
    public bool MayForm(ulong proposal)
    {
        return !isListening && witnesses.TrueForAll(witness => witness.Cluster == proposal);
    }

    /// <summary>Notes the cluster of a peer that has called this member, or has responded to it.</summary>
    public void Hear(PeerHello theirs, bool isResponse)
    {
        if (theirs.ClusterId == 0)
        {
            // The operator has emptied that peer's directory too, so its old cluster no longer counts. A member of
            // a copy merely has the same name.
            _ = witnesses.RemoveAll(witness =>
                !theirs.Seeking
                && !match.IsOfForeignCopy(theirs)
                && witness.Name == theirs.Name
                && witness.Incarnation != theirs.Incarnation
            );
            return;
        }
        if (ClaimOf(theirs, isResponse) is not { } claim)
        {
            return;
        }
        Witness heard = new(
            theirs.ClusterId,
            theirs.Name,
            theirs.Incarnation,
            claim,
            match.OfSameTokenCopy(theirs)?.Reason
        );
        if (witnesses.Count < MaxWitnesses && !witnesses.Contains(heard))
        {
            witnesses.Add(heard);
        }
    }

    private Claim? ClaimOf(PeerHello theirs, bool isResponse)
    {
        bool callsByName = !isResponse && theirs.Current?.Find(theirs.To)?.Name == cluster.Self.Name;
        if (match.IsOfFormed(theirs))
        {
            return isResponse ? Claim.Listed
                : theirs.ConfigurationHash == cluster.ListHash || cluster.Initial.Members.Count == 1 ? Claim.Calls
                : Claim.Foreign;
        }
        // A restore and a token of its own both show that the operator means a different cluster. The default token
        // shows nothing.
        bool isNewCluster =
            cluster.Self.Origin != 0 || (theirs.TokenHash != cluster.TokenHash && !cluster.HasDefaultToken);
        return callsByName && !isNewCluster ? Claim.Foreign : null;
    }

    /// <summary>
    /// Returns one peer for each of the clusters to which this data directory most likely belongs (the highest
    /// <see cref="Claim"/>).
    /// </summary>
    private Witness[] Strongest()
    {
        Claim most = witnesses.Select(witness => witness.Claim).DefaultIfEmpty().Max();
        return [.. witnesses.Where(witness => witness.Claim == most).DistinctBy(witness => witness.Cluster)];
    }

    private sealed record Witness(ulong Cluster, string Name, ulong Incarnation, Claim Claim, string? Refusal);
}
