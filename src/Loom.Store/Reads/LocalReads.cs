using System.Buffers;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Reads;

/// <summary>Reads the state that this replica has published, on the caller's thread and without locks.</summary>
/// <remarks>
/// <para>Reads are optimistic, so that they never block the applier. A read takes the published revision and reads the
/// keys as of that revision. Two things can spoil it, and in both cases it starts again:</para>
/// <list type="bullet">
/// <item>A compaction has passed the revision meanwhile, so versions may have been missing. The read checks that at its
/// end.</item>
/// <item>A snapshot has replaced the state and closed its records. Each attempt stays in one
/// <see cref="StateGeneration"/>, so it never mixes two states.</item>
/// </list>
/// </remarks>
internal sealed class LocalReads(LoomStateMachine machine)
{
    /// <summary>The size of each thread's buffer. A larger record gets an array of its own.</summary>
    private const int BufferBytes = 16 << 10;

    // A record is copied here and verified before the caller sees a byte of it.
    [ThreadStatic]
    private static byte[]? spareBuffer;

    /// <summary>Returns a key with its current value, or null if the key does not exist.</summary>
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
    /// <returns>The key's mod revision, or 0 if the key does not exist.</returns>
    public long CopyValue(ReadOnlySpan<byte> key, IBufferWriter<byte> target)
    {
        // Take the buffer away while it is in use, because the target is the caller's code and may itself read.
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

    /// <summary>Runs a query whose form has been checked.</summary>
    /// <returns>0 on success, or the error code if the query's revision is compacted or in the future.</returns>
    public LoomErrorCode Range(RangeQuery query, out RangeResult? result, CancellationToken cancellationToken = default)
    {
        if (query.Scan is { IsLong: true } or { From.SweptKeys: > ScanStep.UsualRecords })
        {
            ColdReads.ThrowIfAsynchronous(LongReads.Post);
        }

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
            ReadMeter? meter = query.Range.IsSingle ? null : ReadMeter.For(state, query.MaxBytes, cancellationToken);
            try
            {
                ReadView bounded = view.Within(meter, query.MaxBytes);
                RangeResult response = query.Scan is null ? RangeRule.Run(query, bounded) : RunStep(query, bounded);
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
            catch (WorkExceededException)
            {
                throw query.Scan is null ? NodeErrors.ReadTooExpensive() : NodeErrors.QueryTooExpensive();
            }
            catch (RecordGoneException exception)
            {
                ThrowUnlessOvertaken(state, read, exception);
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <summary>Runs a read of a revision. It may run several times, so each run must start anew.</summary>
    /// <exception cref="LoomException">The revision is compacted, or in the future.</exception>
    public TResult At<TArgument, TResult>(long revision, TArgument argument, Func<TArgument, ReadView, TResult> read)
    {
        while (true)
        {
            StateGeneration state = machine.ServingKeys;
            ReadView view = state.View;
            if (revision > view.Revision || revision < view.CompactRevision)
            {
                throw Refusals.ToException(RangeRule.CheckRevision(revision, view));
            }

            try
            {
                TResult result = read(argument, view);
                if (state.CompactRevision <= revision)
                {
                    return result;
                }
            }
            catch (RecordGoneException exception)
            {
                ThrowUnlessOvertaken(state, revision, exception);
            }
            catch (LoomException error) when (IsReplaced(state, error)) { }
        }
    }

    /// <summary>Runs a read-only transaction at one revision. Its form must have been checked.</summary>
    /// <returns>0 on success, or the error code if one of its reads asks for a compacted or future revision.</returns>
    public LoomErrorCode Transact(
        Transaction transaction,
        out TransactionResult? result,
        CancellationToken cancellationToken = default
    )
    {
        while (true)
        {
            StateGeneration state = machine.ServingKeys;
            ReadView view = state.View;
            long oldest = Oldest(transaction, view.Revision);
            ReadMeter meter = ReadMeter.For(state, transaction.MaxBytes, cancellationToken);
            try
            {
                LoomErrorCode refusal = TransactionRule.Read(
                    transaction,
                    view.Within(meter, transaction.MaxBytes),
                    out result
                );

                // The oldest revision may be in the branch that did not run, and may have been compacted long ago. So
                // only a compaction that came during this attempt is a reason to retry.
                if (refusal != 0 || state.CompactRevision <= oldest || state.CompactRevision == view.CompactRevision)
                {
                    return refusal;
                }
            }
            catch (ResponseBoundException)
            {
                throw TooLarge(transaction, view.Within(meter));
            }
            catch (WorkExceededException)
            {
                throw NodeErrors.ReadTooExpensive();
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

    /// <summary>Does the reads that must precede the proposal of a command, and returns their work in bytes.</summary>
    /// <exception cref="LoomException">A record is damaged, or the work exceeds <paramref name="budget"/>.</exception>
    public ValueTask<long> ReadBeforeProposalAsync(Command command, long budget, CancellationToken cancellationToken) =>
        ColdReads.RunAsync(
            (Reads: this, Command: command, Budget: budget, Token: cancellationToken),
            static call => call.Reads.ReadBeforeProposal(call.Command, call.Budget, call.Token),
            cancellationToken
        );

    /// <inheritdoc cref="ReadBeforeProposalAsync"/>
    public long ReadBeforeProposal(Command command, long budget, CancellationToken cancellationToken = default)
    {
        StateGeneration state = machine.Current;
        ReadMeter meter = new(budget, 0, cancellationToken);
        try
        {
            ReadsBeforeApply.Read(command, state.View.Within(meter), withHistory: true);
        }
        catch (WorkExceededException)
        {
            throw NodeErrors.WriteTooExpensive(budget);
        }
        catch (RecordGoneException)
        {
            // A newer write and a compaction have overtaken this view. Apply will read the newer record.
        }
        catch (LoomException error) when (IsReplaced(state, error))
        {
            return ReadBeforeProposal(command, budget, cancellationToken);
        }

        return meter.Used;
    }

    /// <summary>Computes etcd's HashKV of the history up to a revision, or up to the newest one if that is 0.</summary>
    /// <exception cref="OperationCanceledException">The token was cancelled. It is checked all along, because the hash
    /// reads every record.</exception>
    public HashResult Hash(long revision, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // This is served during an import too, because the import verifies its copy by this hash.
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

                // Any compaction meanwhile changes which records count, even one that has not passed the revision.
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

    private static RangeResult RunStep(RangeQuery step, in ReadView view)
    {
        if (step.Scan!.From.SweptKeys <= 0)
        {
            return ScanStep.Run(step, view, sweep: null);
        }

        using MemoryShare share = new(QueryMemory.OfProcess);
        return ScanStep.Run(step, view, SweepRoom.Take(step, share));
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

    /// <summary>Returns the error for a read-only transaction whose response exceeds its limit, with its size.</summary>
    private static LoomException TooLarge(Transaction transaction, in ReadView metered)
    {
        try
        {
            return NodeErrors.ResponseTooLarge(RangeWeight.Of(transaction, metered), transaction.MaxBytes);
        }
        catch (WorkExceededException)
        {
            return NodeErrors.ReadTooExpensive();
        }
    }

    /// <summary>Returns the oldest revision that a read-only transaction asks for, in either branch.</summary>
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

    /// <summary>
    /// Reports a missing record as corruption, unless a compaction has passed the revision that was read.
    /// </summary>
    private static void ThrowUnlessOvertaken(StateGeneration state, long read, RecordGoneException exception)
    {
        if (state.CompactRevision <= read)
        {
            throw Corruption(exception);
        }
    }

    private static LoomException Corruption(RecordGoneException gone) => RecordCodec.Malformed(gone.At, "is gone");
}
