namespace Loom.Bench.Bank;

/// <summary>The turns of one system with one workload, in the order of the rounds.</summary>
internal sealed record BankCell(Workload Workload, BankSystem System)
{
    public List<Turn> Turns { get; } = [];

    public double Median(Func<Turn, double> figure) => MedianOf(Turns.Select(figure));

    /// <summary>Each ratio is of one round, so that other work on the machine falls on both systems.</summary>
    /// <returns>The median of the ratios, or null if <paramref name="baseline"/> did not run.</returns>
    public double? RatioTo(BankCell? baseline, Func<Turn, double> figure) =>
        baseline is null ? null : MedianOf(Turns.Zip(baseline.Turns, (ours, theirs) => figure(ours) / figure(theirs)));

    private static double MedianOf(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
