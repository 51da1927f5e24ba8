using System.Buffers;
using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Runs one step of a query on a published state: it evaluates the next records, and returns the best (rule X9).</summary>
/// <remarks>
/// A step ends after a few thousand records, a few milliseconds of work, or half a MiB of results, whichever comes first. It
/// takes no lock and leaves no state. So a query of any size holds up neither apply nor another caller, and its memory in
/// the store is that of one step.
/// </remarks>
internal sealed class ScanStep
{
    /// <summary>The size that a response does not exceed, unless one record is large.</summary>
    public const int ResponseBytes = 3 * ScanRequest.StepBytes / 2;

    /// <summary>The work after which a step ends. It stays below that of a read that counts as long.</summary>
    private const long StepWork = 12 << 20;

    /// <summary>How far the last record of a step may exceed <see cref="StepWork"/>. Beyond that, the query is refused.</summary>
    private const long RecordWork = 256 << 20;

    private const int MaxPage = 256;
    private const int BufferBytes = 16 << 10;

    private readonly RangeQuery query;
    private readonly ScanRequest request;
    private readonly ReadView state;
    private readonly WorkMeter meter;
    private readonly ScanEntries entries;
    private readonly Evaluator evaluator;
    private readonly QueryScan scan;

    // The records that only the application can evaluate.
    private readonly List<KeyValue> returned = [];
    private long returnedBytes;
    private long read;
    private bool isRangeDone;
    private byte[]? last;

    private ScanStep(RangeQuery query, in ReadView state)
    {
        this.query = query;
        this.state = state;
        request = query.Scan!;
        meter = state.Meter!;
        meter.Start(Math.Min(meter.Budget, StepWork + RecordWork));
        entries = new(query, state);
        evaluator = new() { Charge = meter.Charge };
        scan = new(request, evaluator, maxBytes: long.MaxValue);
    }

    /// <summary>For tests: the max number of records that a step reads. Small steps make a small query take many.</summary>
    internal static AsyncLocal<int?> RecordsInStep { get; } = new();

    private int MaxRecords { get; } = RecordsInStep.Value ?? 8192;

    private long Bytes => scan.Bytes + returnedBytes;

    /// <summary>Whether the step must end. The caller of a sorted scan may need no more than the records that it must evaluate.</summary>
    private bool IsFull =>
        read >= MaxRecords
        || meter.Used > StepWork
        || Bytes > ScanRequest.StepBytes
        || (request.SortedKeys > 0 && returned.Count > request.Limit);

    /// <exception cref="LoomException">IndexNotBuilt: the index might lack a record.</exception>
    public static RangeResult Run(RangeQuery query, in ReadView state)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        try
        {
            return new ScanStep(query, state).Run(buffer);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private RangeResult Run(byte[] buffer)
    {
        int range = request.From.Range;
        last = request.From.Last;
        for (int page = FirstPage(); range < request.Ranges.Length && !IsFull; page = Math.Min(2 * page, MaxPage))
        {
            KeyRange keys = request.Ranges[range].Keys;
            bool isLastPage = entries.Find(keys, last, page);
            isRangeDone = false;
            bool hasReadAll = state.ReadEach(CollectionsMarshal.AsSpan(entries.Places), buffer, Take);
            if (isRangeDone || (isLastPage && hasReadAll))
            {
                range++;
                last = null;
            }
        }

        ScanResponse response = new(new(range, last), read, scan.Matched, scan.Skipped, [.. scan.Groups?.States ?? []])
        {
            ChecksArithmetic = request.MayFail(),
        };
        state.Hold(Bytes);
        List<KeyValue> pairs = [response.ToPair(), .. scan.Rows.Unsorted.Select(row => row.Record!), .. returned];
        return new()
        {
            Revision = new Revision(state.Revision),
            KeyValues = pairs,
            TotalCount = pairs.Count,
        };
    }

    /// <summary>A sorted scan mostly needs little more than its limit, and finding an entry is half the work of reading it.</summary>
    private int FirstPage() => request.SortedKeys > 0 ? (int)Math.Clamp(request.Limit, 1, MaxPage - 1) + 1 : MaxPage;

    /// <summary>Evaluates one record of the page, which lies in a buffer, and returns whether to go on to the next.</summary>
    private bool Take(int i, ReadOnlyMemory<byte> stored)
    {
        RecordKey at = entries.Places[i];
        ReadOnlyMemory<byte> value = stored[^RecordCodec.Value(at, stored.Span).Length..];
        ReadOnlyMemory<byte> key = stored.Slice(RecordCodec.HeaderBytes, RecordCodec.Key(stored.Span).Length);
        ReadOnlyMemory<byte> id = entries.IdOf(i, key);
        (int version, ReadOnlyMemory<byte> json) = RecordVersion.Split(value);
        read++;
        evaluator.Load(id, json);
        if (!request.HasRepeats || entries.IsFirstOfRecord(i, request.Ranges, evaluator))
        {
            Evaluate(at, stored, id.Span, canEvaluate: version == request.Version);
        }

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

    private void Evaluate(RecordKey at, ReadOnlyMemory<byte> stored, ReadOnlySpan<byte> id, bool canEvaluate)
    {
        bool? matches = canEvaluate ? TryEvaluate() : null;
        if (matches is null)
        {
            returned.Add(RecordCodec.Read(at, stored.ToArray()));
            returnedBytes += Row.OverheadBytes + stored.Length;

            // This record may be one of the rows to skip, so the rows behind it cannot be counted here.
            scan.MaySkip = false;
            return;
        }

        if (matches.Value && scan.Offer(id))
        {
            scan.Keep(id, RecordCodec.Read(at, stored.ToArray()));
        }

        isRangeDone = scan.IsRangeDone;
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
}
