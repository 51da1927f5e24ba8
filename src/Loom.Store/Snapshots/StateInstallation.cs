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
/// Receives a snapshot, while the current state stays in use (rule S3). The records go into a separate store, and
/// <see cref="StateIntake"/> verifies all that arrives.
/// </summary>
/// <remarks>
/// The keys go into an index that is rebuilt as at a start. Usually that happens while the chunks arrive. If the memory
/// does not hold two states, it happens in <see cref="Take"/>, from the records on disk (rule S13).
/// </remarks>
internal sealed class StateInstallation : IStateInstallation
{
    private readonly IRecordInstallation records;
    private readonly Action close;
    private readonly StateIntake intake;
    private readonly StateHeader header;

    /// <summary>The index that is built while the chunks arrive, or null if it is built later.</summary>
    private readonly IndexRebuild? rebuild;

    /// <summary>The sums of the records that are stored, which lack those of a history that is skipped.</summary>
    private ContentSums stored;
    private bool isComplete;
    private bool failed;
    private bool disposed;

    public StateInstallation(
        StatePosition at,
        StateHeader header,
        IRecordInstallation records,
        InstallPlan plan,
        Action close
    )
    {
        At = at;
        Plan = plan;
        this.header = header;
        this.records = records;
        this.close = close;
        intake = new StateIntake(header, Add);
        stored = plan.SkipsHistory ? default : header.Content;
        rebuild = plan.LoadsAlone ? null : new IndexRebuild(StoredHeader) { HasWholeRecords = true };
    }

    public InstallPlan Plan { get; }

    /// <summary>Is called when the installation fails because the heap is full.</summary>
    public Action? RanOutOfMemory { get; init; }

    public StatePosition At { get; }

    /// <summary>
    /// The records of the state that the snapshot will replace. They may hold a value that the snapshot has lost
    /// (rule S9).
    /// </summary>
    public IRecordReads Replaced { get; set; } = NoRecords.Instance;

    private StateHeader StoredHeader => header with { Content = stored };

    /// <summary>
    /// Makes the installation keep only the current value of each key. A restore that raises the revision uses it.
    /// </summary>
    public void DropHistory() => intake.DropsHistory = true;

    public void Write(StateChunk chunk)
    {
        if (isComplete || failed || disposed)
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
        catch (OutOfMemoryException)
        {
            RanOutOfMemory?.Invoke();
            throw;
        }
    }

    public void Complete()
    {
        if (isComplete)
        {
            return;
        }

        intake.Complete();
        if (rebuild is not null)
        {
            Finish(rebuild);
        }

        records.Complete(new StoredState(At, StoredHeader.Encode()));

        // Those records refer to the index of the old state, which must be free to leave the memory.
        Replaced = NoRecords.Instance;
        isComplete = true;
    }

    /// <summary>Makes the completed installation the member's state on disk. The applier's thread calls it.</summary>
    public void Adopt()
    {
        if (!isComplete)
        {
            throw new InvalidOperationException("an installation that is not complete cannot be switched to");
        }

        records.Adopt();
    }

    /// <summary>
    /// Returns the adopted state, which the state machine owns from then on. If the index was not built while the chunks
    /// arrived, it is loaded now, which takes as long as a start.
    /// </summary>
    public InstalledState Take()
    {
        if (rebuild is not null)
        {
            return StateOf(rebuild, records.Records);
        }

        IndexRebuild? loaded = null;
        IRecordStore opened = records.Load(() => loaded = new IndexRebuild(StoredHeader));
        RequireLiveKeys(loaded!);
        return StateOf(loaded!, opened);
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

    private InstalledState StateOf(IndexRebuild built, IRecordStore store) =>
        new(StoredHeader, built.Index, store, built.Content.Complete(), built.Leases)
        {
            LacksHistory = Plan.SkipsHistory,
        };

    private void Finish(IndexRebuild built)
    {
        try
        {
            built.Expected = stored;
            built.Finish();
        }
        catch (LoomException exception)
        {
            throw StateIntake.NotNamed(exception.Text.TrimEnd('.'));
        }
        catch (OutOfMemoryException)
        {
            RanOutOfMemory?.Invoke();
            throw;
        }

        RequireLiveKeys(built);
    }

    /// <summary>Verifies by the index that the records which were marked as the newest of their keys really are.</summary>
    private void RequireLiveKeys(IndexRebuild built)
    {
        if (built.Content.Live != intake.Live)
        {
            throw StateIntake.NotNamed($"its live keys come to {built.Content.Live}, and it says {intake.Live}");
        }
    }

    private void Add(in StateRecord record, RecordMark mark)
    {
        RecordHeader fields = RecordCodec.ReadHeader(record.At, record.Bytes.Span);
        if (Plan.SkipsHistory)
        {
            if (!IsNeeded(record, fields))
            {
                return;
            }

            // The intake still verifies all records against the header, the skipped ones too.
            stored = stored.With(mark);
        }

        rebuild?.Add(record.At, fields, mark);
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
