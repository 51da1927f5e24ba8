using System.Buffers;
using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Runs one step of a query on a published state: it evaluates the next records, and returns the best (rule X9).</summary>
/// <remarks>
/// A step ends after a few thousand records, a few milliseconds of work, or half a MiB of results, whichever comes first. Only
/// a <see cref="Sweep"/> is longer. A step takes no lock and leaves no state. So a query of any size holds up neither apply nor
/// another caller, and its memory in the store is that of one step.
/// </remarks>
internal sealed class ScanStep
{
    /// <summary>The size that a response does not exceed, unless one record is large or a sweep may return more.</summary>
    public const int ResponseBytes = 3 * ScanRequest.StepBytes / 2;

    public const int UsualRecords = 8192;

    /// <summary>The work after which a step ends. It stays below that of a read that counts as long.</summary>
    private const long StepWork = 12 << 20;

    /// <summary>The max work on one record. Beyond that, the query is refused.</summary>
    private const long RecordWork = 256 << 20;

    private const int MaxPage = 256;
    private const int BufferBytes = 16 << 10;

    /// <summary>Stands for the size of a record that a newer one has replaced, which the index of keys no longer knows.</summary>
    private const int UnknownRecordBytes = 16 << 10;

    private readonly RangeQuery query;
    private readonly ScanRequest request;
    private readonly ReadView state;
    private readonly WorkMeter meter;
    private readonly ScanEntries entries;
    private readonly Evaluator evaluator;
    private readonly QueryScan scan;
    private readonly byte[] buffer;
    private readonly SortedSet<ReadOnlyMemory<byte>>? excepted;

    // The records that only the application can evaluate.
    private readonly List<KeyValue> returned = [];
    private long returnedBytes;
    private long read;
    private long? bytesAtHalf;
    private bool isRangeDone;
    private byte[]? last;

    private ScanStep(RangeQuery query, in ReadView state, byte[] buffer)
    {
        this.query = query;
        this.state = state;
        this.buffer = buffer;
        request = query.Scan!;
        meter = state.Meter!;
        meter.Start(StepWork + RecordWork);
        entries = new(query, state);
        evaluator = new() { Charge = meter.Charge };
        scan = new(request, evaluator, maxBytes: long.MaxValue);
        excepted = request.Except is [_, ..] ids
            ? new(ids.Select(static id => new ReadOnlyMemory<byte>(id)), ByteOrder.Instance)
            : null;
    }

    /// <summary>The max number of records that a step reads in their order.</summary>
    public static int MaxRecords => RecordsInStep.Value ?? UsualRecords;

    /// <summary>For tests: replaces <see cref="MaxRecords"/>. Small steps make a small query take many.</summary>
    internal static AsyncLocal<int?> RecordsInStep { get; } = new();

    private int RecordLimit { get; } = MaxRecords;

    private long Bytes => scan.Bytes + returnedBytes;

    private StepCounts Counts =>
        new(read, scan.Rows.Count + returned.Count, Bytes, 2 * (Bytes - bytesAtHalf) ?? Bytes, meter.Used);

    /// <summary>Whether the step must end. The caller of a sorted scan may need no more than the records that it must evaluate.</summary>
    private bool IsFull =>
        read >= RecordLimit
        || meter.Used > StepWork
        || Bytes > ScanRequest.StepBytes
        || scan.IsInTies
        || (request.SortedKeys > 0 && returned.Count > request.Limit);

    /// <param name="query">The step.</param>
    /// <param name="state">The state.</param>
    /// <param name="sweep">The limits for which the caller has memory, if the step should sweep. Otherwise null.</param>
    /// <exception cref="LoomException">IndexNotBuilt: the index might lack a record.</exception>
    public static RangeResult Run(RangeQuery query, in ReadView state, Sweep? sweep)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        try
        {
            for (int keys = sweep?.Keys ?? 0; keys > Sweep.FewKeys(query.Scan!); )
            {
                ScanStep attempt = new(query, state, buffer);
                if (attempt.TrySweep(keys, sweep!.ResultBytes) is { } result)
                {
                    return result;
                }

                keys = (int)(attempt.read / 2);
            }

            return new ScanStep(query, state, buffer).RunInOrder();
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private RangeResult RunInOrder()
    {
        int range = request.From.Range;
        bool needsOnlyKeys = query.Source == RangeSource.Keys && request.NeedsOnlyKeys();
        Func<int, ReadOnlyMemory<byte>, bool> take = TakeInOrder;
        last = request.From.Last;
        for (int page = FirstPage(); range < request.Ranges.Length && !IsFull; page = Math.Min(2 * page, MaxPage))
        {
            KeyRange keys = request.Ranges[range].Keys;
            isRangeDone = false;
            bool hasReadAll = needsOnlyKeys ? WalkKeys(keys) : ReadPage(keys, page, take);
            if (isRangeDone || hasReadAll)
            {
                range++;
                last = null;
                scan.BeginRange(request.SortedKeys, request.EndsInTies);
            }
        }

        return ResultAt(new(range, last));
    }

    /// <summary>Evaluates the records of the next keys in the order of the disk. It returns null if they exceed a limit.</summary>
    private RangeResult? TrySweep(int keys, long maxBytes)
    {
        scan.BeginRange(sortedBy: 0, countsTies: false);
        scan.MaySkip = false;
        meter.Start(Sweep.Work + RecordWork);
        bool isLastPage = entries.FindInDiskOrder(request.Ranges[0].Keys, request.From.Last, keys);
        bool fits = state.ReadEach(CollectionsMarshal.AsSpan(entries.Places), buffer, (i, stored) =>
        {
            meter.Allow(RecordWork);
            Take(i, stored);
            bytesAtHalf = i == entries.Places.Count / 2 ? Bytes : bytesAtHalf;
            return Bytes <= maxBytes && meter.Used <= Sweep.Work;
        });
        bool hasAllRows = request.SortedKeys > request.Order.Keys.Length && scan.Rows.Bound is not null;
        return !fits ? null : ResultAt(isLastPage || hasAllRows ? new(1) : new(0, entries.End));
    }

    private RangeResult ResultAt(ScanPosition next)
    {
        next = next with { SweptKeys = next.Range == 0 && Sweep.Suits(query) ? Sweep.KeysAfter(query, Counts) : 0 };
        ScanResponse response = new(next, read, scan.Matched, scan.Skipped, [.. scan.Groups?.States ?? []])
        {
            ChecksArithmetic = request.MayFail(),
            IsInTies = scan.IsInTies,
            ServesTransaction = request.Except is not null,
        };
        state.Hold(Bytes);
        List<KeyValue> pairs = response.ToPairs(scan.Rows.Unsorted);
        pairs.AddRange(returned);
        return new()
        {
            Revision = new Revision(state.Revision),
            KeyValues = pairs,
            TotalCount = pairs.Count,
        };
    }

    /// <summary>A sorted scan mostly needs little more than its limit, and finding an entry is half the work of reading it.</summary>
    private int FirstPage() => request.SortedKeys > 0 ? (int)Math.Clamp(request.Limit, 1, MaxPage - 1) + 1 : MaxPage;

    /// <summary>Evaluates the next records of a range, and returns whether it has reached the last.</summary>
    private bool ReadPage(KeyRange range, int size, Func<int, ReadOnlyMemory<byte>, bool> take)
    {
        bool isLastPage = entries.Find(range, last, size);
        return state.ReadEach(CollectionsMarshal.AsSpan(entries.Places), buffer, take) && isLastPage;
    }

    /// <summary>Evaluates one record of the page, and returns whether to go on to the next.</summary>
    private bool TakeInOrder(int i, ReadOnlyMemory<byte> stored)
    {
        ReadOnlyMemory<byte> key = Take(i, stored);

        // A response that cannot fit is given up now, and not after the rest of the step.
        if (query.MaxBytes > 0 && Bytes > query.MaxBytes)
        {
            state.Hold(Bytes);
        }

        bool goesOn = !isRangeDone && !IsFull;
        if (!goesOn || i == entries.Places.Count - 1)
        {
            last = entries.PositionOf(i, key).ToArray();
        }

        return goesOn;
    }

    /// <summary>Evaluates one record of the page, which lies in a buffer, and returns its key.</summary>
    private ReadOnlyMemory<byte> Take(int i, ReadOnlyMemory<byte> stored)
    {
        RecordKey at = entries.Places[i];
        ReadOnlyMemory<byte> value = stored[^RecordCodec.Value(at, stored.Span).Length..];
        ReadOnlyMemory<byte> key = stored.Slice(RecordCodec.HeaderBytes, RecordCodec.Key(stored.Span).Length);
        ReadOnlyMemory<byte> id = entries.IdOf(i, key);
        (int version, ReadOnlyMemory<byte> json) = RecordVersion.Split(value);
        read++;
        evaluator.Load(id, json);
        if (
            excepted?.Contains(id) != true
            && (!request.HasRepeats || entries.IsFirstOfRecord(i, request.Ranges, evaluator))
        )
        {
            Evaluate(at, stored, id.Span, canEvaluate: version == request.Version);
        }

        return key;
    }

    private void Evaluate(RecordKey at, ReadOnlyMemory<byte> stored, ReadOnlySpan<byte> id, bool canEvaluate)
    {
        bool? matches = canEvaluate ? TryEvaluate() : null;
        if (matches is null)
        {
            Return(RecordCodec.Read(at, stored.ToArray()));
            return;
        }

        if (matches.Value && scan.Offer(id))
        {
            Scalar[]? columns = RowColumns.Of(request.Columns, evaluator);
            scan.Keep(
                id,
                columns,
                columns is null ? RecordCodec.Read(at, stored.ToArray()) : null,
                new(stored.Length, at.Main)
            );
        }

        isRangeDone = scan.IsRangeDone;
    }

    /// <summary>Evaluates the next keys of a range without their records, and returns whether it has reached the last.</summary>
    private bool WalkKeys(KeyRange range)
    {
        KeyWalk walk = new(this);
        entries.Visit(range, last, ref walk);
        return !walk.HasStopped;
    }

    private bool TakeKey(ReadOnlySpan<byte> key, in KeyHead head)
    {
        ReadOnlyMemory<byte> id = entries.IdOf(key);
        read++;
        evaluator.Load(id, default);
        if ((excepted?.Contains(id) == true ? false : TryEvaluate()) is not { } matches)
        {
            List<KeyValue> record = [];
            state.Read([head.At], record);
            Return(record[0]);
        }
        else if (matches && scan.Offer(id.Span))
        {
            scan.Keep(
                id.Span,
                columns: [],
                record: null,
                new(head.Mark.Bytes > 0 ? head.Mark.Bytes : UnknownRecordBytes, head.At.Main)
            );
        }

        isRangeDone = scan.IsRangeDone;
        bool goesOn = !isRangeDone && !IsFull;
        last = goesOn ? last : key.ToArray();
        return goesOn;
    }

    private void Return(KeyValue unevaluated)
    {
        returned.Add(unevaluated);
        returnedBytes += Row.OverheadBytes + unevaluated.Key.Length + unevaluated.Value.Length;

        // This record may be one of the rows to skip, so the rows behind it cannot be counted here.
        scan.MaySkip = false;
    }

    /// <summary>Returns whether the record matches, or null if its stored bytes cannot tell, or its arithmetic fails.</summary>
    private bool? TryEvaluate()
    {
        try
        {
            bool matches = scan.Evaluate();
            bool fails = matches && scan.Failure != ArithmeticFailure.None;
            return evaluator.NeedsApplication || fails ? null : matches;
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            // An exception takes as long as reading this many bytes.
            meter.Charge(16 << 10);
            return null;
        }
    }

    private struct KeyWalk(ScanStep step) : IKeyVisitor
    {
        public bool HasStopped { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            HasStopped = !step.TakeKey(key, head);
            return !HasStopped;
        }
    }
}
