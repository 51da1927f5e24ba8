namespace Loom.Bench.Wide;

/// <summary>How one interface of Loom did against its peer in one match.</summary>
/// <param name="Stage">The data.</param>
/// <param name="Match">The case, its callers and the peer.</param>
/// <param name="Loom">The interface.</param>
/// <param name="Rounds">The turns of both in each measured round.</param>
internal sealed record Gap(Stage Stage, Match Match, Contestant Loom, (Turn Loom, Turn Peer)[] Rounds)
{
    /// <summary>Each ratio is of one round, so that other work on the machine falls on both sides.</summary>
    public IEnumerable<double> CpuRatios => Rounds.Select(round => round.Loom.CpuPerCall / round.Peer.CpuPerCall);

    public double CpuRatio => CpuRatios.Median();

    public double TimeRatio => Rounds.Select(round => round.Loom.TimePerCall / round.Peer.TimePerCall).Median();

    /// <summary>Whether .NET was still optimizing the code of a side in most rounds, so that the side looks too slow.</summary>
    public bool IsCold =>
        Rounds.Select(round => Math.Max(round.Loom.CompilerShare, round.Peer.CompilerShare)).Median() > 0.1;

    public double OfLoom(Func<Turn, double> figure) => Rounds.Select(round => figure(round.Loom)).Median();

    public double OfPeer(Func<Turn, double> figure) => Rounds.Select(round => figure(round.Peer)).Median();
}
