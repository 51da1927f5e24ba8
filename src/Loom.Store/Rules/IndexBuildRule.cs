using Loom.Core.Model;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Decides one step of a build: it indexes the records of a range that are older than the index (rule X7).</summary>
/// <remarks>
/// A new version of such a record would change its revision, and wake its watches and subscriptions. So its values go into
/// the tail of a <i>fill key</i>, which the record's next put or its delete removes again.
/// <para>The leader computes the values, and sends them with the step (<see cref="FillLines"/>). Apply reads the records only
/// for a step below feature level 3, and for a single record that a writer wants indexed early.</para>
/// </remarks>
internal static class IndexBuildRule
{
    private const int PageKeys = 256;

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
    public static LoomErrorCode Stage(CatalogIndex index, IndexOperation step, StagedView state)
    {
        if (index.IsBuilt)
        {
            return 0;
        }

        LoomErrorCode refusal =
            step.Action == IndexAction.Fill ? FillAsGiven(index, step, state) : ReadAndFill(index, step.Records, state);
        return refusal != 0 ? refusal : Advance(index, step.Records, state);
    }

    /// <summary>Gives each older record of the range the values that the step has for exactly its version.</summary>
    /// <remarks>
    /// Since the leader has read them, records may have been put or deleted, but none can have become older than the index.
    /// So a line may be left over, and none is missing, unless the index was dropped and defined again meanwhile.
    /// </remarks>
    private static LoomErrorCode FillAsGiven(CatalogIndex index, IndexOperation step, StagedView state)
    {
        state.Meter.Charge(8L * step.Text.Length);
        OlderRecords older = new(index, [], state);
        state.Visit(step.Records, 0, ref older);
        FillLines lines = new(step.Text, index.Slot);
        foreach (OlderRecord record in older.Found)
        {
            if (lines.SkipTo(record.At) is not { } values)
            {
                return LoomErrorCode.InvalidRequest;
            }

            if (!state.TryGetHead(record.FillKey, out _) && !TryFill(index, record, values, state))
            {
                return LoomErrorCode.RequestTooLarge;
            }
        }

        return 0;
    }

    private static LoomErrorCode ReadAndFill(CatalogIndex index, KeyRange records, StagedView state)
    {
        foreach (KeyValue record in Read(records, state).Where(one => one.ModRevision.Number <= index.DefinedAt))
        {
            byte[] fillKey = index.FillKey(index.Map.IdOf(record.Key).Span);
            if (
                !state.TryGetHead(fillKey, out _)
                && !TryFill(index, new(record.Key, fillKey, At: default), TryCompute(index, record, state.Meter), state)
            )
            {
                return LoomErrorCode.RequestTooLarge;
            }
        }

        return 0;
    }

    private static LoomErrorCode Advance(CatalogIndex index, KeyRange records, StagedView state)
    {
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

    /// <summary>Gives a record its fill key. Returns false if its id is too long for any entry.</summary>
    private static bool TryFill(CatalogIndex index, OlderRecord record, List<TailValue>? computed, StagedView state)
    {
        byte[] key = record.FillKey;

        // A record that a put could not store must not stop the build, or one such record would keep a unique index from
        // protecting all others. Queries pass the index over, until it is corrected or deleted.
        ReadOnlyMemory<byte> id = index.Map.IdOfFillKey(key);
        bool fits = computed is not null && FitBesideOthers(index.Map, record, computed, state);
        List<TailValue> values = fits ? computed! : [new(index.Slot, MapKeys.UnknownValue)];
        if (values.Count > 0)
        {
            state.Batch.Put(key, default, create: state.Batch.BeginRevision + 1, version: 1, lease: 0);
            state.Batch.SetTail(state.Batch.Span.Length - 1, TailValue.Write(values));
            state.Batch.Indexes.AddedBytes += WorkBudget.StateBytes(1, RecordCodec.HeaderBytes + key.Length);
            foreach (TailValue value in values)
            {
                state.Batch.Indexes.Add(new(index, value.Value, id));
            }
        }

        return fits || RecordValues.Fit([index], id, values);
    }

    /// <summary>Returns the values of a record, or null if the selector cannot read it, or needs too much work.</summary>
    private static List<TailValue>? TryCompute(CatalogIndex index, KeyValue record, WorkMeter meter)
    {
        BuildValues own = new(index);
        List<TailValue>? values = own.TryCompute(record);
        meter.Charge(own.LastWork);
        if (values is null)
        {
            meter.Charge(
                Evaluator.ExceptionBytes + Math.Min(MaxUnwindBytes, UnwindPerDefinitionByte * index.Json.Length)
            );
        }

        return values;
    }

    /// <summary>Returns whether a record stays within the limits with these values and all that it has already.</summary>
    private static bool FitBesideOthers(MapKeys map, OlderRecord record, List<TailValue> added, StagedView state)
    {
        CatalogIndex[] indexes = state.Catalog.Of(map.Name);
        ReadOnlyMemory<byte> id = map.IdOf(record.Key);
        List<TailValue> all = [with(capacity: added.Count + indexes.Length), .. added];
        foreach (CatalogIndex index in indexes)
        {
            if (record.At.Main <= index.DefinedAt)
            {
                AddValuesOf(index.FillKey(id.Span));
            }
        }

        AddValuesOf(record.Key.Span);
        return RecordValues.Fit(indexes, id, all);

        void AddValuesOf(ReadOnlySpan<byte> key)
        {
            (long revision, byte[] tail) = state.FindBefore(key);
            indexes.ReadTail(tail, revision, all);
        }
    }

    /// <summary>A record that was last put before an index was defined.</summary>
    /// <param name="Key">Its key.</param>
    /// <param name="FillKey">Its fill key in that index.</param>
    /// <param name="At">Its version, which spares the lookups of fill keys in earlier indexes. A step without values leaves it
    /// out, because those lookups are part of its charge.</param>
    private readonly record struct OlderRecord(ReadOnlyMemory<byte> Key, byte[] FillKey, RecordKey At);

    /// <summary>Collects the older records of a range.</summary>
    private readonly record struct OlderRecords(CatalogIndex Index, List<OlderRecord> Found, StagedView State)
        : IKeyVisitor
    {
        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            if (head.At.Main <= Index.DefinedAt)
            {
                State.Meter.Charge(WorkMeter.KeyBytes + key.Length);
                byte[] copy = key.ToArray();
                OlderRecord record = new(copy, Index.FillKey(Index.Map.IdOf(copy).Span), head.At);
                State.Expect(key);
                State.Expect(record.FillKey);
                Found.Add(record);
            }

            return true;
        }
    }
}
