namespace Loom.Bench.Bank;

/// <summary>What the callers did with one workload in one round.</summary>
/// <param name="Callers">The result of each process that has callers.</param>
/// <param name="CpuSeconds">The user and system time of all servers and callers.</param>
internal sealed record Turn(CallerResult[] Callers, double CpuSeconds)
{
    public double PerSecond => Callers.Sum(process => process.PerSecond);

    public double CpuMicrosecondsPerOperation => CpuSeconds * 1e6 / Operations;

    public double BytesPerOperation => Callers.Sum(process => (double)process.AllocatedBytes) / Operations;

    public long Failed => Callers.Sum(process => process.Failed);

    public double SlowestMilliseconds => Callers.Max(process => process.SlowestMilliseconds);

    public string? FirstError =>
        Callers.Select(process => process.FirstError).FirstOrDefault(error => error is not null);

    private long Operations => Callers.Sum(process => process.Operations);
}
