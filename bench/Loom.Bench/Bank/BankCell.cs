namespace Loom.Bench.Bank;

/// <summary>The turns of one workload, in the order of the rounds.</summary>
internal sealed record BankCell(Workload Workload)
{
    public List<Turn> Turns { get; } = [];

    public double Median(Func<Turn, double> figure) => Turns.Select(figure).Median();
}
