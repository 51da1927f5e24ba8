using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>A completely received snapshot, in the form to which the state machine switches.</summary>
internal sealed record InstalledState(
    StateHeader Header,
    KeyIndex Index,
    IRecordStore Records,
    StateContent Content,
    LeaseTable Leases
)
{
    /// <summary>Whether old versions were left out, so that only the newest revision may be read.</summary>
    public bool LacksHistory { get; init; }
}

/// <summary>
/// Receives a snapshot and builds its state, while the current state stays in use (rule S3). The records go into a
/// separate store, and the keys into an index that is rebuilt as at a start. <see cref="StateIntake"/> verifies all
/// that arrives.
/// </summary>
internal sealed class StateInstallation : IStateInstallation
{
    private readonly StateHeader header;
    private readonly IRecordInstallation records;
    private readonly Action close;
    private readonly StateIntake intake;
    private readonly IndexRebuild rebuild;
    private readonly bool skipsHistory;
    private InstalledState? completed;
    private bool failed;
    private bool disposed;

    public StateInstallation(
        StatePosition at,
        StateHeader header,
        IRecordInstallation records,
        bool skipsHistory,
        Action close
    )
    {
        At = at;
        this.header = header;
        this.records = records;
        this.close = close;
        intake = new StateIntake(header, Add);
        this.skipsHistory = skipsHistory;
        rebuild = new IndexRebuild(skipsHistory ? header with { Content = default } : header)
        {
            HasWholeRecords = true,
        };
    }

    public StatePosition At { get; }

    /// <summary>
    /// The records of the state that the snapshot will replace. They may hold a value that the snapshot has lost
    /// (rule S9).
    /// </summary>
    public IRecordReads Replaced { get; init; } = NoRecords.Instance;

    /// <summary>
    /// Makes the installation keep only the current value of each key. A restore that raises the revision uses it.
    /// </summary>
    public void DropHistory() => intake.DropsHistory = true;

    public void Write(StateChunk chunk)
    {
        if (completed is not null || failed || disposed)
        {
            throw new InvalidOperationException("a chunk came after the end of an installation");
        }

        // Reserve four times the chunk, because the store's overhead for the smallest record is three times its size.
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
            // A part of the chunk may already be stored, so the installation cannot continue.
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

        // Compare with the index, to verify that the records which were marked as the newest of their keys really are.
        if (rebuild.Content.Live != intake.Live)
        {
            throw StateIntake.NotNamed($"its live keys come to {rebuild.Content.Live}, and it says {intake.Live}");
        }

        StateHeader held = header with { Content = rebuild.Expected };
        records.Complete(new StoredState(At, held.Encode()));
        completed = new(held, rebuild.Index, records.Records, rebuild.Content.Complete(), rebuild.Leases)
        {
            LacksHistory = skipsHistory,
        };
    }

    /// <summary>
    /// Makes the completed installation the member's state on disk, and returns it. From then on the state machine owns
    /// it. The applier's thread calls it.
    /// </summary>
    public InstalledState Take()
    {
        InstalledState state = completed
            ?? throw new InvalidOperationException("an installation that is not complete cannot be switched to");
        records.Adopt();
        return state;
    }

    /// <summary>Deletes the files of the state that was replaced. That state must be closed.</summary>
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
        RecordHeader fields = RecordCodec.ReadHeader(record.At, record.Bytes.Span);
        if (skipsHistory)
        {
            if (!IsNeeded(record, fields))
            {
                return;
            }

            // The intake still verifies all records against the header, the skipped ones too.
            rebuild.Expected = rebuild.Expected.With(mark);
        }

        rebuild.Add(record.At, fields, mark);
        ReadOnlyMemory<byte> best = RecordStub.Is(record.Bytes.Span) ? OwnCopy(record) ?? record.Bytes : record.Bytes;
        records.Records.Append(record.At, best.Span);
    }

    /// <summary>
    /// Returns whether a state without history needs a record. The old versions of an indexed map must be loaded too,
    /// because they show when each index entry was added, and that decides the outcome of conditions (rule X6).
    /// </summary>
    private bool IsNeeded(in StateRecord record, in RecordHeader fields) =>
        (record.IsNewest && (!fields.IsTombstone || record.At.Main == header.State.Revision))
        || (
            MapKeys.PartOf(fields.Key, out int nameLength) != MapPart.None
            && header.State.Catalog.Of(fields.Key[..nameLength].ToArray()).Length > 0
        );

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
