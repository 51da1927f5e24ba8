using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// The clusters that an empty directory has heard of, and which of them it may join (N6). The flags of a member may be
/// older than its cluster's members, so the list alone does not say that no cluster exists. The members of a cluster
/// call each other all the time. So an empty directory first listens, and forms nothing once it has heard one of them.
/// Decides only. Not thread-safe.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="match">Says whether a peer's cluster could be this member's.</param>
/// <param name="isListening">The host has yet to call <see cref="EndListening"/>.</param>
internal sealed class FormedClusters(ClusterView cluster, ClusterMatch match, bool isListening)
{
    /// <summary>One more is not noted. By then the first ones forbid to form.</summary>
    private const int MaxWitnesses = 256;

    private readonly List<Witness> witnesses = [];
    private bool isListening = isListening;

    /// <summary>How strong the claim of a cluster on this directory is, the weakest first.</summary>
    private enum Claim
    {
        /// <summary>It calls this member by its name, and the list or the token is another cluster's.</summary>
        Foreign,

        /// <summary>It calls, and was formed with this list, or the list names no other member.</summary>
        Calls,

        /// <summary>It responds at an address of the list.</summary>
        Listed,
    }

    /// <summary>This directory's cluster, by what was heard so far; null: none is heard, or it is not clear which one.</summary>
    public ulong? Own => Strongest() is [{ Claim: not Claim.Foreign } only] ? only.Cluster : null;

    /// <summary>The cluster to join, once all have had the time to call.</summary>
    public ulong? Chosen => isListening ? null : Own;

    /// <summary>Why this directory neither forms a cluster nor joins one; null: nothing of that kind is wrong.</summary>
    public string? Obstacle =>
        Strongest() switch
        {
            [{ Claim: Claim.Foreign } first, ..] =>
                $"{first.Name} of the cluster {first.Cluster:x} calls {cluster.Self.Name}, but the list or the token of {cluster.Self.Name} is not that cluster's. "
                    + $"To join that cluster, start {cluster.Self.Name} with its members and its token. To form a new one, give all new members a new --initial-cluster-token (LoomOptions.ClusterToken)",
            [var first, var second, ..] =>
                $"two clusters with one token have a member {cluster.Self.Name}: {first.Cluster:x} with {first.Name}, and {second.Cluster:x} with {second.Name}. "
                    + $"This data directory joins neither. Stop the members of the cluster that is out of use, then start {cluster.Self.Name} again",
            _ => null,
        };

    /// <summary>Every member that knows this one has had the time to call.</summary>
    public void EndListening() => isListening = false;

    /// <summary>Whether this directory may take part in forming a cluster.</summary>
    /// <param name="proposal">The id of the cluster that it has agreed to; 0: none.</param>
    public bool MayForm(ulong proposal)
    {
        return !isListening && witnesses.TrueForAll(witness => witness.Cluster == proposal);
    }

    /// <summary>A peer has called, or has responded to a call.</summary>
    public void Hear(PeerHello theirs, bool isResponse)
    {
        if (theirs.ClusterId == 0)
        {
            // The operator has emptied that directory, too.
            _ = witnesses.RemoveAll(witness =>
                !theirs.Seeking && witness.Name == theirs.Name && witness.Incarnation != theirs.Incarnation
            );
            return;
        }
        if (ClaimOf(theirs, isResponse) is not { } claim)
        {
            return;
        }
        Witness heard = new(theirs.ClusterId, theirs.Name, theirs.Incarnation, claim);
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
        // A restore and a token of one's own both say that another cluster is meant. The default token says nothing.
        bool isNewCluster =
            cluster.Self.Origin != 0 || (theirs.TokenHash != cluster.TokenHash && !cluster.HasDefaultToken);
        return callsByName && !isNewCluster ? Claim.Foreign : null;
    }

    /// <summary>One witness for each of the clusters with the strongest claim.</summary>
    private Witness[] Strongest()
    {
        Claim most = witnesses.Select(witness => witness.Claim).DefaultIfEmpty().Max();
        return [.. witnesses.Where(witness => witness.Claim == most).DistinctBy(witness => witness.Cluster)];
    }

    private sealed record Witness(ulong Cluster, string Name, ulong Incarnation, Claim Claim);
}
