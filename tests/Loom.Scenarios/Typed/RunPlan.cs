using System.Text.Json;

namespace Loom.Scenarios.Typed;

/// <summary>What the applications do in one run.</summary>
/// <param name="Name">All keys of the run begin with it.</param>
/// <param name="Workloads">The names of the workloads that run side by side.</param>
/// <param name="Seeded">The fault that the applications make on purpose, to show that the checker finds it.</param>
internal sealed record RunPlan(string Name, string[] Workloads, Anomaly Seeded = Anomaly.None)
{
    // A new workload needs only its line here.
    private static readonly Dictionary<string, Func<WorkloadSetup, TypedWorkload>> Known = new()
    {
        [nameof(RandomTransactions)] = setup => new RandomTransactions(setup),
        [nameof(Transfers)] = setup => new Transfers(setup),
        [nameof(SignUps)] = setup => new SignUps(setup),
    };

    /// <summary>
    /// Whether callers rest longer the slower their calls are. Otherwise they take all of a busy machine, and a process
    /// that restarts there needs minutes to catch up.
    /// </summary>
    public bool LeavesRoom { get; init; }

    /// <summary>Whether each application also runs a worker for workflows.</summary>
    public bool HasWorkers { get; init; }

    public static string[] AllWorkloads => [.. Known.Keys];

    public static RunPlan Parse(string line) => JsonSerializer.Deserialize<RunPlan>(line)!;

    public string ToLine() => JsonSerializer.Serialize(this);

    public string MapOf(string workload) => $"{Name}-{workload}";

    /// <summary>Creates the workloads as one version of the application has them.</summary>
    public IEnumerable<TypedWorkload> Open(ILoomStore store, int version) =>
        Workloads.Select(workload => Known[workload](new WorkloadSetup(store, MapOf(workload), version, Seeded)));
}
