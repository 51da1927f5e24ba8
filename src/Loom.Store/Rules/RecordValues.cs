using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Computes the indexed values of one record from its id and its JSON (rule X6). It can be used again.</summary>
internal sealed class RecordValues(WorkMeter meter)
{
    /// <summary>
    /// The max work of ending all entries of one record. A put pays only for the entries that it changes, so several puts
    /// could otherwise grow a record until no budget allows its delete.
    /// </summary>
    private const long MaxDeleteWork = WorkBudget.MinBytes / 2;

    private readonly SelectorRun run = new(new() { Charge = meter.Charge });

    /// <summary>The values in all indexes, sorted.</summary>
    public List<TailValue> Values { get; } = [];

    /// <summary>The slots of the indexes whose members the record lacks, so that its values there are defaults.</summary>
    public List<byte> OnlyDefaults { get; } = [];

    /// <summary>Returns whether a record may have these values: its tail, its entries and its delete all fit.</summary>
    public static bool Fit(CatalogIndex[] indexes, ReadOnlyMemory<byte> id, List<TailValue> values)
    {
        long tailBytes = 0;
        long work = 0;
        foreach (TailValue value in values)
        {
            EntryChange entry = new(indexes.InSlot(value.Slot)!, value.Value, id);
            if (entry.Index.EntryPrefix.Length + entry.Bytes > OperationLimits.MaxKeyBytes)
            {
                return false;
            }

            tailBytes += value.Bytes;
            work += IndexChanges.WorkOf(entry);
        }

        return tailBytes <= TailValue.MaxTailBytes && work <= MaxDeleteWork;
    }

    /// <summary>Evaluates the selectors of indexes on a record. Returns the code of a refusal, or 0.</summary>
    public LoomErrorCode Compute(CatalogIndex[] indexes, ReadOnlyMemory<byte> id, ReadOnlyMemory<byte> stored)
    {
        Values.Clear();
        OnlyDefaults.Clear();

        // The JSON is checked value by value, and each value but the first follows one of these characters.
        meter.Charge(stored.Length + ((long)WorkMeter.VisitBytes * stored.Span.CountAny(",[{"u8)));
        try
        {
            run.Load(id, stored);
            foreach (CatalogIndex index in indexes)
            {
                if (!index.IsDropped && !TryAdd(index))
                {
                    return LoomErrorCode.RequestTooLarge;
                }
            }
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            return LoomErrorCode.OutdatedMap;
        }

        Values.Sort();
        return Fit(indexes, id, Values) ? 0 : LoomErrorCode.RequestTooLarge;
    }

    /// <summary>Adds the values of one index. Returns false if they are more than any tail can hold.</summary>
    private bool TryAdd(CatalogIndex index)
    {
        ReadOnlyMemory<byte>[] values = run.ValuesOf(index.Definition.Selector);
        if (Values.Count + values.Length > TailValue.MaxTailBytes / 2)
        {
            return false;
        }

        foreach (ReadOnlyMemory<byte> value in values)
        {
            Values.Add(new(index.Slot, value));
        }

        if (run.HasOnlyDefaults)
        {
            OnlyDefaults.Add(index.Slot);
        }

        return true;
    }
}
