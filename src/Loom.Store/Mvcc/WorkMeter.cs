namespace Loom.Store.Mvcc;

/// <summary>Ends work that has used up its budget. The code that has started the meter catches it.</summary>
internal sealed class WorkExceededException(WorkMeter meter) : Exception
{
    /// <summary>The meter whose budget is used up.</summary>
    public WorkMeter Meter => meter;
}

/// <summary>Counts the work of one command or one read while it is done, and ends it at a budget (rule S12).</summary>
/// <remarks>
/// <para>The views through which all rules reach the state charge the meter, so a new rule is counted without knowing
/// it. The unit is a byte. Data that is read or staged counts with its size, and a step in the key index counts as the
/// number of bytes that take about as long. So one budget bounds both time and memory.</para>
/// <para>The charges decide which commands apply refuses. Changing one changes the outcome of old log entries.</para>
/// </remarks>
internal class WorkMeter
{
    /// <summary>The charge for passing one key in a walk.</summary>
    public const int VisitBytes = 32;

    /// <summary>The charge for looking up or copying one key, besides its length.</summary>
    public const int KeyBytes = 64;

    /// <summary>The charge for reading or staging one record, besides its key and value.</summary>
    public const int RecordBytes = 192;

    /// <summary>The charge for finding one end of a range in the tree of keys.</summary>
    public const int SeekBytes = 512;

    /// <summary>The charge for counting a range of a secondary index, which decodes up to three leaves.</summary>
    public const int IndexSeekBytes = 2048;

    private const long ProgressBytes = 1 << 20;

    private long nextCheck;

    public WorkMeter(long budget = long.MaxValue) => Start(budget);

    public long Budget { get; private set; }

    /// <summary>What this meter charges for passing one key. Apply always uses <see cref="VisitBytes"/>.</summary>
    public int BytesPerVisit { get; init; } = VisitBytes;

    public long Used { get; private set; }

    /// <summary>Starts to count anew, with <paramref name="used"/> bytes of the budget already spent.</summary>
    public void Start(long budget, long used = 0)
    {
        Budget = budget;
        Used = used;
        nextCheck = Math.Min(budget, used + ProgressBytes);
    }

    /// <summary>Moves the budget to this much beyond the work so far. It must be more than a MiB.</summary>
    public void Allow(long bytes) => Budget = Used + bytes;

    /// <summary>Adds work.</summary>
    /// <exception cref="WorkExceededException">The work now exceeds the budget.</exception>
    public void Charge(long bytes)
    {
        Used += bytes;
        if (Used > nextCheck)
        {
            Check();
        }
    }

    /// <summary>Adds the work of reading one pair.</summary>
    public void ChargeRead(KeyValue pair) => Charge(RecordBytes + pair.Key.Length + pair.Value.Length);

    /// <summary>Adds the work of reading the last <paramref name="count"/> pairs of a list.</summary>
    public void ChargeReads(List<KeyValue> pairs, int count)
    {
        for (int i = pairs.Count - count; i < pairs.Count; i++)
        {
            ChargeRead(pairs[i]);
        }
    }

    /// <summary>Adds the work of finding the first key of a range.</summary>
    public void ChargeSeek(KeyRange range) =>
        Charge((range.IsSingle ? KeyBytes : SeekBytes) + range.Start.Length + range.End.Length);

    /// <summary>Is called after each MiB of work. It may throw to end the work.</summary>
    protected virtual void OnProgress() { }

    private void Check()
    {
        if (Used > Budget)
        {
            throw new WorkExceededException(this);
        }

        nextCheck = Math.Min(Budget, Used + ProgressBytes);
        OnProgress();
    }
}

/// <summary>Charges a meter for each key of a walk, and passes the key on to another visitor.</summary>
internal struct MeteredVisitor<TVisitor>(TVisitor visitor, WorkMeter meter) : IKeyVisitor
    where TVisitor : struct, IKeyVisitor
{
    /// <summary>Comparing this many bytes of a key with the end of the range counts as one byte of work.</summary>
    private const int ComparedPerByte = 16;

    // This must be a field, because the visitor may be a mutable struct.
    public TVisitor Visitor = visitor;

    public long Keys { get; private set; }

    public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
    {
        Keys++;
        meter.Charge(meter.BytesPerVisit + (key.Length / ComparedPerByte));
        return Visitor.Visit(key, head);
    }
}
