using Loom.Bench.Wan;

namespace Loom.Bench.Bank;

/// <summary>What the command line has chosen. <see cref="BankCommand"/> describes each option.</summary>
internal sealed record BankOptions(
    Workload[] Workloads,
    int Records,
    int Rounds,
    TimeSpan Duration,
    TimeSpan WanDuration,
    TimeSpan WarmUp,
    Links Wan,
    string Root,
    string Output,
    string CommandLine
);
