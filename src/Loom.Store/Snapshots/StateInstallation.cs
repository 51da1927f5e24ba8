using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>A state that was collected whole: what the machine switches to.</summary>
internal sealed record InstalledState(
    StateHeader Header,
    KeyIndex Index,
    IRecordStore Records,
    StateContent Content,
    LeaseTable Leases
);

/// <summary>
/// Collects a state beside the present one (S3): records into a store of their own, keys into an index that is rebuilt
/// as at a start. What comes in is verified by <see cref="StateIntake"/>.
/// </summary>
internal sealed class StateInstallation : IStateInstallation
{
    private readonly StateHeader header;
    private readonly IRecordInstallation records;
    private readonly Action close;
    private readonly StateIntake intake;
    private readonly IndexRebuild rebuild;
    private InstalledState? completed;
    private bool failed;
    private bool disposed;

    public StateInstallation(StatePosition at, StateHeader header, IRecordInstallation records, Action close)
    {
        At = at;
        this.header = header;
        this.records = records;
        this.close = close;
        intake = new StateIntake(header, Add);
        rebuild = new IndexRebuild(header) { HasWholeRecords = true };
    }

    public StatePosition At { get; }

    /// <summary>The records of the state that it will replace. They may hold a value that the snapshot has lost (S9).</summary>
    public IRecordReads Replaced { get; init; } = NoRecords.Instance;

    /// <summary>For a restore that raises the revision: of the chunks it takes only the values that the keys have now.</summary>
    public void DropHistory() => intake.DropsHistory = true;

    public void Write(StateChunk chunk)
    {
        if (completed is not null || failed || disposed)
        {
            throw new InvalidOperationException("a chunk came after the end of an installation");
        }

        // What the store puts around the smallest record is three times as much.
        if (!records.Records.TryReserve(4L * chunk.Bytes.Length, chunk.Bytes.Length, out string? obstacle))
        {
            throw new RaftException(
                RaftErrorCode.NoSpace,
                $"There is no space for the state that is being collected: {obstacle}"
            );
        }

        try
        {
            intake.Take(chunk);
        }
        catch (LoomException exception)
        {
            // A part of the chunk may be in.
            failed = true;
            throw SnapshotErrors.Translate(exception);
        }
    }

    public void Complete()
    {
        if (completed is not null)
        {
            return;
        }

        intake.Complete();
        try
        {
            rebuild.Finish();
        }
        catch (LoomException exception)
        {
            throw StateIntake.NotNamed(exception.Text.TrimEnd('.'));
        }

        // The index shows whether the records that came as the newest of their keys are those.
        if (rebuild.Content.Live != intake.Live)
        {
            throw StateIntake.NotNamed($"its live keys come to {rebuild.Content.Live}, and it says {intake.Live}");
        }

        records.Complete(new StoredState(At, header.Encode()));
        completed = new(header, rebuild.Index, records.Records, rebuild.Content.Complete(), rebuild.Leases);
    }

    /// <summary>
    /// The applier's thread: puts the whole in force, on the disk too, and gives it over. From here on it belongs to
    /// the machine.
    /// </summary>
    public InstalledState Take()
    {
        InstalledState state = completed
            ?? throw new InvalidOperationException("an installation that is not complete cannot be switched to");
        records.Adopt();
        return state;
    }

    /// <summary>The state that it replaced is closed.</summary>
    public void DeleteReplaced() => records.DeleteReplaced();

    public void Dispose()
    {
        if (disposed)
        {
            return;
        }

        disposed = true;
        records.Dispose();
        close();
    }

    private void Add(in StateRecord record, RecordMark mark)
    {
        rebuild.Add(record.At, RecordCodec.ReadHeader(record.At, record.Bytes.Span), mark);
        ReadOnlyMemory<byte> best = RecordStub.Is(record.Bytes.Span) ? OwnCopy(record) ?? record.Bytes : record.Bytes;
        records.Records.Append(record.At, best.Span);
    }

    private ReadOnlyMemory<byte>? OwnCopy(in StateRecord stub)
    {
        try
        {
            return
                Replaced.TryRead(stub.At, out ReadOnlyMemory<byte> own)
                && RecordStub.Fits(stub.Bytes.Span, stub.At, own.Span)
                ? own
                : (ReadOnlyMemory<byte>?)null;
        }
        catch (LoomException damage) when (damage.Code == LoomErrorCode.Corruption)
        {
            return null;
        }
    }
}
