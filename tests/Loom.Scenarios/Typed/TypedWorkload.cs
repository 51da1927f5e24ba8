namespace Loom.Scenarios.Typed;

/// <param name="Store">The store of this process.</param>
/// <param name="Map">The name of the workload's map.</param>
/// <param name="Version">The version of the application: 1 or 2.</param>
/// <param name="Seeded">The fault to make on purpose.</param>
internal sealed record WorkloadSetup(ILoomStore Store, string Map, int Version, Anomaly Seeded)
{
    /// <summary>
    /// A transaction that writes also puts its own record under this prefix. So the store tells which transactions
    /// were applied, also those of a killed process.
    /// </summary>
    public string LogPrefix => $"log/{Map}/";
}

/// <summary>
/// One kind of transaction, with its model. A <see cref="Caller"/> runs it in each application. What holds for all
/// workloads, such as outcomes and the order in time, is in <see cref="HistoryChecker"/>.
/// </summary>
internal abstract class TypedWorkload(WorkloadSetup setup)
{
    public WorkloadSetup Setup => setup;

    /// <summary>Draws the steps of one transaction.</summary>
    public abstract Step[] Plan(Random random);

    /// <summary>Makes those steps of a plan that come before its transaction, and returns all steps.</summary>
    public virtual Task<Step[]> RunBeforeAsync(Step[] plan) => Task.FromResult(plan);

    /// <summary>Is the transaction's function. It returns the steps that it has made, with what they have seen.</summary>
    public abstract Task<Step[]> RunAsync(LoomTransaction t, TransactionRecord plan);

    /// <summary>Returns whether the workload provokes this refusal, so that it is a response and no failure.</summary>
    public virtual bool Expects(LoomException refusal) => false;

    /// <summary>Replays all transactions in the model, and compares that with the store at the revision.</summary>
    public abstract Task<List<Finding>> CheckAsync(IReadOnlyList<TransactionRecord> serial, Revision end);

    /// <summary>Returns a finding unless a query has exactly the records of the model.</summary>
    protected static async Task<Finding[]> CompareAsync<T>(LoomQuery<int, T> query, IReadOnlyDictionary<int, T> model)
    {
        List<KeyValuePair<int, T>> stored = await query
            .Select((key, value) => KeyValuePair.Create(key, value))
            .ToListAsync();
        return stored.Count == model.Count && !model.Except(stored).Any()
            ? []
            : [new(Anomaly.WrongState, $"the store has {string.Join(' ', stored)}, not {string.Join(' ', model)}")];
    }
}
