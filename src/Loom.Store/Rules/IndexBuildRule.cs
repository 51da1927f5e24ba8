using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Decides one step of a build: it indexes the records of a range that are older than the index (rule X7).</summary>
/// <remarks>
/// A new version of such a record would change its revision, and wake its watches and subscriptions. So its values go into
/// the tail of a <i>fill key</i>, which the record's next put or its delete removes again.
/// </remarks>
internal static class IndexBuildRule
{
    private const int PageKeys = 256;

    /// <summary>The max work of a selector on one record. It is the same in any step, whatever that step's budget is.</summary>
    private const long MaxRecordWork = WorkBudget.MinBytes / 4;

    // The exception of a record that cannot be read passes each level of the selector, and a deep one has a long definition.
    private const int UnwindPerDefinitionByte = 16;
    private const int MaxUnwindBytes = 128 << 10;

    /// <summary>Reads the records of a range, a page at a time. Each member also does so before apply (rule S9).</summary>
    public static IEnumerable<KeyValue> Read(KeyRange range, IReadState state)
    {
        while (true)
        {
            KeyPage page = new(PageKeys, ResponsePage.MaxBytes);
            state.Visit(range, 0, ref page);
            foreach (KeyValue record in RangeRule.Run(new RangeQuery(page.Within(range)), state).KeyValues)
            {
                yield return record;
            }

            if (page.Next is null)
            {
                yield break;
            }

            range = range with { Start = page.Next };
        }
    }

    /// <summary>Stages the step. Returns the code of a refusal, or 0.</summary>
    public static LoomErrorCode Stage(CatalogIndex index, KeyRange records, StagedView state)
    {
        if (index.IsBuilt)
        {
            return 0;
        }

        foreach (KeyValue record in Read(records, state))
        {
            if (record.ModRevision.Number <= index.DefinedAt && !TryFill(index, record, state))
            {
                return LoomErrorCode.RequestTooLarge;
            }
        }

        // Only a step that starts in the finished part extends it. So steps may come twice, and from any leader.
        if (records.IsSingle || !records.Contains(index.Unbuilt.Start.Span))
        {
            return 0;
        }

        KeyRange rest = index.Unbuilt with { Start = records.End.ToArray() };
        CatalogIndex advanced = rest.IsEmpty()
            ? index with
            {
                Unbuilt = default,
                BuiltAt = state.Revision,
            }
            : index with
            {
                Unbuilt = rest,
            };
        return CatalogRule.Set(advanced with { Problem = [] }, state);
    }

    /// <summary>Gives a record its fill key, if it has none. Returns false if its id is too long for any entry.</summary>
    private static bool TryFill(CatalogIndex index, KeyValue record, StagedView state)
    {
        byte[] key = index.FillKey(index.Map.IdOf(record.Key).Span);
        if (state.TryGetHead(key, out _))
        {
            return true;
        }

        // A record that a put could not store must not stop the build, or one such record would keep a unique index from
        // protecting all others. Queries pass the index over, until it is corrected or deleted.
        ReadOnlyMemory<byte> id = index.Map.IdOfFillKey(key);
        List<TailValue>? computed = TryCompute(index, id, record.Value, state.Meter);
        bool fits = computed is not null && FitBesideOthers(index.Map, record, computed, state);
        List<TailValue> values = fits ? computed! : [new(index.Slot, MapKeys.UnknownValue)];
        if (values.Count > 0)
        {
            state.Batch.Put(key, default, create: state.Batch.BeginRevision + 1, version: 1, lease: 0);
            state.Batch.SetTail(state.Batch.Span.Length - 1, TailValue.Write(values));
            state.Batch.Indexes.AddedBytes += WorkBudget.StateBytes(1, RecordCodec.HeaderBytes + key.Length);
            values.ForEach(value => state.Batch.Indexes.Add(new(index, value.Value, id)));
        }

        return fits || RecordValues.Fit([index], id, values);
    }

    /// <summary>Returns the values of a record, or null if the selector cannot read it, or needs too much work.</summary>
    private static List<TailValue>? TryCompute(
        CatalogIndex index,
        ReadOnlyMemory<byte> id,
        ReadOnlyMemory<byte> stored,
        WorkMeter meter
    )
    {
        WorkMeter own = new(MaxRecordWork + stored.Length);
        RecordValues computed = new(own);
        bool isComputed;
        try
        {
            isComputed = computed.Compute([index], id, stored) == 0;
        }
        catch (WorkExceededException)
        {
            isComputed = false;
        }

        meter.Charge(Math.Min(own.Used, own.Budget));
        if (isComputed)
        {
            return computed.Values;
        }

        meter.Charge(Evaluator.ExceptionBytes + Math.Min(MaxUnwindBytes, UnwindPerDefinitionByte * index.Json.Length));
        return null;
    }

    /// <summary>Returns whether a record stays within the limits with these values and all that it has already.</summary>
    private static bool FitBesideOthers(MapKeys map, KeyValue record, List<TailValue> added, StagedView state)
    {
        CatalogIndex[] indexes = state.Catalog.Of(map.Name);
        ReadOnlyMemory<byte> id = map.IdOf(record.Key);
        List<TailValue> all = [.. added];
        foreach (
            ReadOnlyMemory<byte> key in indexes
                .Select(ReadOnlyMemory<byte> (one) => one.FillKey(id.Span))
                .Append(record.Key)
        )
        {
            (long revision, byte[] tail) = state.FindBefore(key.Span);
            indexes.ReadTail(tail, revision, all);
        }

        return RecordValues.Fit(indexes, id, all);
    }
}
