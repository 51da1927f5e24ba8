namespace Loom.Bench.Wide;

/// <summary>One case with one number of callers, on a peer and on each interface of Loom that is compared with it.</summary>
internal sealed record Match(Case Case, int Callers, Contestant Peer, Contestant[] Looms)
{
    /// <summary>The peer comes first, because Loom may copy its data.</summary>
    public Contestant[] Contestants => [Peer, .. Looms];
}
