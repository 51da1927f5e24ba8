using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Computes the values that a build gives to the older records of one index (rule X7). It can be used again.</summary>
internal sealed class BuildValues
{
    /// <summary>The max work of a selector on one record. It is the same in any step, whatever that step's budget is.</summary>
    private const long MaxRecordWork = WorkBudget.MinBytes / 4;

    private readonly CatalogIndex[] only;
    private readonly WorkMeter meter = new();
    private readonly RecordValues computed;

    public BuildValues(CatalogIndex index)
    {
        only = [index];
        computed = new(meter);
    }

    /// <summary>The work that the last record has taken.</summary>
    public long LastWork => Math.Min(meter.Used, meter.Budget);

    /// <summary>
    /// Returns the sorted values of a record, which are valid until the next call. It returns null if the selector cannot
    /// read the record, or needs too much work.
    /// </summary>
    public List<TailValue>? TryCompute(KeyValue record)
    {
        meter.Start(MaxRecordWork + record.Value.Length);
        try
        {
            return computed.Compute(only, only[0].Map.IdOf(record.Key), record.Value) == 0 ? computed.Values : null;
        }
        catch (WorkExceededException)
        {
            return null;
        }
    }
}
