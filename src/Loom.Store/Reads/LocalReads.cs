using System.Buffers;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Reads;

/// <summary>
/// Reads of what this replica has published, on the caller's thread, without locks. A read takes the published
/// revision, walks, and then asks whether compaction has passed the revision that it read: only then can something have
/// been missing from the walk, and it is done again. It stays in one generation of the state from beginning to end;
/// when that one was replaced by a snapshot and closed meanwhile, it is done again in the new one.
/// </summary>
internal sealed class LocalReads(LoomStateMachine machine)
{
    /// <summary>A larger record gets an array of its own.</summary>
    private const int BufferBytes = 16 << 10;

    // A record is verified here before the caller sees a byte of it.
    [ThreadStatic]
    private static byte[]? spareBuffer;

    public KeyValue? Get(ReadOnlyMemory<byte> key)
    {
        while (true)
        {
            StateGeneration state = machine.ServingKeys;
            ReadView view = state.View;
            try
            {
                KeyValue? pair = view.Find(key, 0);
                if (state.CompactRevision <= view.Revision)
                {
                    return pair;
                }
            }
            catch (RecordGoneException exception)
            {
                ThrowUnlessOvertaken(state, view.Revision, exception);
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <summary>Appends the value of a key to <paramref name="target"/>.</summary>
    /// <returns>Its mod revision; 0: there is no such key.</returns>
    public long CopyValue(ReadOnlySpan<byte> key, IBufferWriter<byte> target)
    {
        // Taken away while it is used: the target is the caller's code, and may read, too.
        byte[] buffer = spareBuffer ?? new byte[BufferBytes];
        spareBuffer = null;
        long modRevision = FindValue(key, buffer, out ReadOnlySpan<byte> value);
        if (modRevision != 0)
        {
            target.Write(value);
        }

        spareBuffer = buffer;
        return modRevision;
    }

    /// <summary>Runs a checked query; the code tells a refusal by revision.</summary>
    public LoomErrorCode Range(RangeQuery query, out RangeResult? result)
    {
        while (true)
        {
            StateGeneration state = machine.ServingKeys;
            ReadView view = state.View;
            result = null;
            LoomErrorCode refusal = RangeRule.CheckRevision(query.Revision.Number, view);
            if (refusal != 0)
            {
                return refusal;
            }

            long read = query.Revision.Number <= 0 ? view.Revision : query.Revision.Number;
            try
            {
                RangeResult response = RangeRule.Run(
                    query,
                    query.MaxBytes > 0 ? view.Within(new ResponseBound(query.MaxBytes)) : view
                );
                if (state.CompactRevision <= read)
                {
                    result = response;
                    return 0;
                }
            }
            catch (ResponseBoundException)
            {
                throw NodeErrors.ResponseTooLarge(RangeWeight.Of(query, view), query.MaxBytes);
            }
            catch (RecordGoneException exception)
            {
                ThrowUnlessOvertaken(state, read, exception);
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <summary>Runs a checked read-only transaction at one revision.</summary>
    public LoomErrorCode Transact(Transaction transaction, out TransactionResult? result)
    {
        while (true)
        {
            StateGeneration state = machine.ServingKeys;
            ReadView view = state.View;
            long oldest = Oldest(transaction, view.Revision);
            try
            {
                LoomErrorCode refusal = TransactionRule.Read(
                    transaction,
                    transaction.MaxBytes > 0 ? view.Within(new ResponseBound(transaction.MaxBytes)) : view,
                    out result
                );

                // The oldest revision may stand in the branch that did not run, where it may be compacted for long:
                // only a compaction that came meanwhile counts.
                if (refusal != 0 || state.CompactRevision <= oldest || state.CompactRevision == view.CompactRevision)
                {
                    return refusal;
                }
            }
            catch (ResponseBoundException)
            {
                throw NodeErrors.ResponseTooLarge(RangeWeight.Of(transaction, view), transaction.MaxBytes);
            }
            catch (RecordGoneException exception)
            {
                if (state.CompactRevision == view.CompactRevision)
                {
                    throw Corruption(exception);
                }
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <summary>
    /// Whether a command is within the budget of work. Of old revisions that is not known without reading them.
    /// </summary>
    public bool IsAffordable(Command command)
    {
        while (true)
        {
            StateGeneration state = machine.Current;
            try
            {
                return RequestWork.Allows(command, state.View);
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <inheritdoc cref="DecidingRecords.Read(Command, in ReadView)"/>
    public ValueTask<Command> ReadDecidingAsync(Command command, CancellationToken cancellationToken) =>
        ColdReads.RunAsync(
            (Reads: this, Command: command),
            static call => call.Reads.ReadDeciding(call.Command),
            cancellationToken
        );

    /// <inheritdoc cref="DecidingRecords.Read(Command, in ReadView)"/>
    public Command ReadDeciding(Command command)
    {
        StateGeneration state = machine.Current;
        try
        {
            DecidingRecords.Read(command, state.View);
        }
        catch (RecordGoneException)
        {
            // A newer write and a compaction have passed this view. Apply reads the newer record.
        }
        catch (LoomException error) when (IsReplaced(state, error)) { }

        return command;
    }

    /// <exception cref="OperationCanceledException">Looked at before every record: this reads all of them.</exception>
    public HashResult Hash(long revision, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // Also during an import, which proves itself by the hash.
            StateGeneration state = machine.Serving;
            ReadView view = state.View;
            LoomErrorCode refusal = RangeRule.CheckRevision(revision, view);
            if (refusal != 0)
            {
                throw Refusals.ToException(refusal);
            }

            long at = revision <= 0 ? view.Revision : revision;
            try
            {
                uint hash = HistoryHash.Compute(
                    state.Index,
                    state.Records,
                    at,
                    view.CompactRevision,
                    cancellationToken
                );

                // Any compaction meanwhile changes which records count, not only one that passed the revision.
                if (state.CompactRevision == view.CompactRevision)
                {
                    return new HashResult
                    {
                        Hash = hash,
                        CompactRevision = new Revision(view.CompactRevision),
                        Revision = new Revision(view.Revision),
                        HashedRevision = new Revision(at),
                    };
                }
            }
            catch (RecordGoneException exception)
            {
                if (state.CompactRevision == view.CompactRevision)
                {
                    throw Corruption(exception);
                }
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    private long FindValue(ReadOnlySpan<byte> key, byte[] buffer, out ReadOnlySpan<byte> value)
    {
        while (true)
        {
            StateGeneration state = machine.ServingKeys;
            ReadView view = state.View;
            try
            {
                long modRevision = view.FindValue(key, buffer, out value);
                if (state.CompactRevision <= view.Revision)
                {
                    return modRevision;
                }
            }
            catch (RecordGoneException exception)
            {
                ThrowUnlessOvertaken(state, view.Revision, exception);
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <summary>The oldest revision that a read-only transaction looks at.</summary>
    private static long Oldest(Transaction transaction, long current)
    {
        long oldest = current;
        foreach (Operation operation in transaction.Success.Concat(transaction.Failure))
        {
            if (operation is RangeOperation { Query.Revision.Number: > 0 and long revision })
            {
                oldest = Math.Min(oldest, revision);
            }
        }

        return oldest;
    }

    private bool IsReplaced(StateGeneration state, LoomException error) =>
        error.Code == LoomErrorCode.Stopped && machine.Current != state;

    private static void ThrowUnlessOvertaken(StateGeneration state, long read, RecordGoneException exception)
    {
        if (state.CompactRevision <= read)
        {
            throw Corruption(exception);
        }
    }

    private static LoomException Corruption(RecordGoneException gone) => RecordCodec.Malformed(gone.At, "is gone");
}
