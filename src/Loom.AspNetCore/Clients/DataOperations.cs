using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos;
using Loom.Core.Model;
using Loom.Store.Mvcc;
using Loom.Store.Replica;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Runs the reads and writes of Loom.Client against the store. The store's own timeout bounds how long they take.
/// </summary>
/// <param name="responses">The budget in which a large response waits for memory. If it is null, the call throws
/// <see cref="ResponseTooLargeException"/> instead.</param>
/// <param name="smallBytes">The size up to which the response to a write needs no memory from that budget. Without a
/// budget, it is also the limit for a read.</param>
internal sealed class DataOperations(ResponseBudget? responses, long smallBytes = ResponseBudget.SmallBytes)
{
    private static readonly long MostSeconds = (long)TimeSpan.MaxValue.TotalSeconds;

    public async Task<ReadResponse> ReadAsync(ILoomReplica caller, ReadRequest request, ServerCallContext context)
    {
        if (request.HasUnknownFields)
        {
            throw DataDecoding.UnknownField();
        }

        ReadConsistency consistency = ConsistencyOf(request);
        await caller.ReachAsync(new Revision(request.MinRevision), context.CancellationToken);
        Operation? operation = request.Operation.IsEmpty ? null : DataDecoding.Decode(request.Operation, context);
        if (operation is RangeOperation { Query: var query })
        {
            RangeResult read = await ReadRangeAsync(caller, query, request.MaxBytes, consistency, context);
            return new ReadResponse { Revision = read.Revision.Number, Range = DataReplies.Range(read) };
        }

        if (operation is NestedOperation { Transaction: { IsReadOnly: true } transaction })
        {
            TransactionResult read = await ReadRangesAsync(caller, transaction, request.MaxBytes, consistency, context);
            return new ReadResponse { Revision = read.Revision.Number, Txn = DataReplies.Transaction(read) };
        }

        if (operation is not null)
        {
            throw DataDecoding.Invalid("An operation that can write must come as a write.");
        }

        if (consistency.IsLinearizable)
        {
            return new ReadResponse { Revision = (await caller.ReadBarrierAsync(CancellationToken.None)).Number };
        }

        await caller.Auth.RequireUserAsync(CancellationToken.None);
        return new ReadResponse { Revision = caller.Status.Revision.Number };
    }

    /// <summary>
    /// Runs one attempt of a write that Loom.Client has sent, and may retry. A response is the final outcome of all the
    /// client's attempts, whereas an exception speaks only of this attempt (rule P6).
    /// </summary>
    public async Task<WriteResponse> WriteAsync(ILoomReplica caller, WriteRequest request, ServerCallContext context)
    {
        if (request.HasUnknownFields)
        {
            throw DataDecoding.UnknownField();
        }

        if (request is { Session: 0, Secret.IsEmpty: true })
        {
            return await ApplyAsync(caller, request.Write ?? new StoreWrite(), context);
        }

        ClientWrite attempt = new(request.Secret.Span, request.Session, request.Sequence, request.Floor)
        {
            IsLarge = request.IsLarge,
        };
        try
        {
            return await ApplyAsync(caller.For(attempt), request.Write ?? new StoreWrite(), context);
        }
        catch (LoomException) when (attempt.HasNoSession)
        {
            return new WriteResponse { NoSession = true };
        }
        catch (LoomException error) when (attempt.Settled is { } outcome)
        {
            return outcome.Code == 0
                ? throw new OutcomeUnknownException(
                    error.Code,
                    $"The write was applied, and then this happened: {error.Text}",
                    error
                )
                : new WriteResponse
                {
                    Revision = outcome.Revision,
                    Refusal = new Refusal { Code = (int)error.Code, Message = error.Text },
                };
        }
    }

    private async ValueTask<WriteResponse> ApplyAsync(ILoomReplica caller, StoreWrite write, ServerCallContext context)
    {
        switch (write.WriteCase)
        {
            case StoreWrite.WriteOneofCase.Operation:
                return DataDecoding.Decode(write.Operation, context) switch
                {
                    PutOperation put => ResponseTo(await caller.PutAsync(put, CancellationToken.None)),
                    DeleteOperation delete => await DeleteAsync(caller, delete, write.MaxBytes, context),
                    NestedOperation { Transaction: { IsReadOnly: false } transaction } => await TransactAsync(
                        caller,
                        transaction,
                        write.MaxBytes,
                        context
                    ),
                    _ => throw DataDecoding.Invalid("A write must be a put, a delete or a transaction that can write."),
                };
            case StoreWrite.WriteOneofCase.Grant when (write.Grant.Traits & ~(int)LeaseTraits.All) != 0:
                throw DataDecoding.UnknownField();
            case StoreWrite.WriteOneofCase.Grant when write.Grant.Lease != 0:
                TimeSpan time = TimeSpan.FromSeconds(Math.Clamp(write.Grant.Seconds, 0, MostSeconds));
                LeaseGrant lease = await caller.Leases.GrantAsync(
                    time,
                    new LeaseId(write.Grant.Lease),
                    (LeaseTraits)write.Grant.Traits,
                    CancellationToken.None
                );
                return new() { Revision = lease.Revision.Number, GrantedSeconds = (long)lease.TimeToLive.TotalSeconds };
            case StoreWrite.WriteOneofCase.Revoke:
                return new()
                {
                    Revision = (
                        await caller.Leases.RevokeAsync(new LeaseId(write.Revoke.Lease), CancellationToken.None)
                    ).Number,
                };
            case StoreWrite.WriteOneofCase.Compact:
                Revision to = new(write.Compact.Revision);
                Revision now = await caller.Maintenance.CompactAsync(
                    to,
                    write.Compact.WaitUntilFreed,
                    CancellationToken.None
                );
                return new() { Revision = now.Number };
            default:
                throw DataDecoding.Invalid("The request has no write, or a grant without an id.");
        }
    }

    private static WriteResponse ResponseTo(PutResult put) =>
        new()
        {
            Revision = put.Revision.Number,
            Deduplicated = put.WasConfirmedByRetry,
            Put = DataReplies.Put(put),
        };

    private async ValueTask<WriteResponse> DeleteAsync(
        ILoomStore caller,
        DeleteOperation delete,
        long maxBytes,
        ServerCallContext context
    )
    {
        DeleteResult result = await WriteWithinBudgetAsync<DeleteResult>(context, maxBytes, bytes =>
            new(caller.DeleteAsync(delete with { MaxBytes = bytes }, CancellationToken.None))
        );
        return new WriteResponse
        {
            Revision = result.Revision.Number,
            Deduplicated = result.WasConfirmedByRetry,
            Delete = DataReplies.Delete(result),
        };
    }

    private async ValueTask<WriteResponse> TransactAsync(
        ILoomStore caller,
        Transaction transaction,
        long maxBytes,
        ServerCallContext context
    )
    {
        TransactionResult result = await WriteWithinBudgetAsync<TransactionResult>(context, maxBytes, bytes =>
            new(caller.TransactAsync(transaction with { MaxBytes = bytes }, null, CancellationToken.None))
        );
        WriteResponse response = new()
        {
            Revision = result.Revision.Number,
            Deduplicated = result.WasConfirmedByRetry,
            Counter = result.Counter,
            AppliedCount = result.AppliedCount,
            HasRivals = result.HasRivals,
            Txn = DataReplies.Transaction(result),
        };
        if (result.PlacesAhead is { } ahead)
        {
            response.PlacesAhead = ahead;
        }

        return response;
    }

    /// <summary>
    /// Runs a write with a small limit in bytes for its response. If the response is larger, it waits for memory from the
    /// <see cref="ResponseBudget"/>, and runs the write again with the granted bytes as the limit.
    /// </summary>
    private async ValueTask<T> WriteWithinBudgetAsync<T>(
        ServerCallContext context,
        long allowed,
        Func<long, ValueTask<T>> write
    )
    {
        write = Within(allowed, write);
        try
        {
            return await write(smallBytes);
        }
        catch (ResponseTooLargeException large) when (responses is not null)
        {
            // It is safe to run the call again, because a write that is too large was never proposed.
            return await responses.WriteAsync(context, large.Bytes, write);
        }
    }

    /// <summary>
    /// Reads a range within the budget. The result may be a <see cref="ShortPage"/>, which the client completes, unless
    /// the client has its own limit in bytes.
    /// </summary>
    private async ValueTask<RangeResult> ReadRangeAsync(
        ILoomReplica caller,
        RangeQuery query,
        long allowed,
        ReadConsistency consistency,
        ServerCallContext context
    )
    {
        Func<long, ValueTask<RangeResult>> read = Within(allowed, bytes => ReadAsync(query, bytes));
        (RangeResult? result, long needed) = await TryReadAtOnceAsync(context, read);
        return result
            ?? await (
                allowed > 0
                    ? responses!.ReadAsync(context, needed, read)
                    : responses!.ReadRangeAsync(context, query, needed, ReadAsync)
            );

        ValueTask<RangeResult> ReadAsync(RangeQuery page, long bytes) =>
            caller.RangeAsync(page with { MaxBytes = bytes }, consistency, ReadCancellation.Of(page, context));
    }

    private async ValueTask<TransactionResult> ReadRangesAsync(
        ILoomReplica caller,
        Transaction reads,
        long allowed,
        ReadConsistency consistency,
        ServerCallContext context
    )
    {
        Func<long, ValueTask<TransactionResult>> read = Within<TransactionResult>(allowed, bytes =>
            new(caller.TransactAsync(reads with { MaxBytes = bytes }, consistency, context.CancellationToken))
        );
        (TransactionResult? result, long needed) = await TryReadAtOnceAsync(context, read);
        return result ?? await responses!.ReadAsync(context, needed, read);
    }

    /// <summary>
    /// Reads first, and takes the memory afterwards, so that a response of the usual size is computed once. If it is too
    /// large for that, or the budget has no room now, the result is dropped: a call that waits for memory must hold none.
    /// </summary>
    /// <returns>The result, or else the bytes for which the caller must wait before it reads again.</returns>
    private async ValueTask<(T? Result, long Needed)> TryReadAtOnceAsync<T>(
        ServerCallContext context,
        Func<long, ValueTask<T>> read
    )
        where T : OperationResult
    {
        if (responses is null)
        {
            return (await read(smallBytes), 0);
        }

        long limit = responses.AtOnceBytes;
        try
        {
            T result = await read(limit);
            long bytes = BytesOf(result);

            // A read needs a little more memory than its result.
            return responses.TryHold(context.GetHttpContext().Response, bytes)
                ? (result, 0)
                : (null, bytes + (bytes / 4));
        }
        catch (ResponseTooLargeException large)
        {
            // The store cannot estimate the records behind an index, and then names the limit that has just failed.
            return (null, large.Bytes > limit ? large.Bytes : 2 * limit);
        }
    }

    private static long BytesOf(OperationResult result) =>
        result switch
        {
            RangeResult range => ResponseBound.BytesOf(range.KeyValues),
            TransactionResult nested => nested.Results.Sum(BytesOf),
            _ => 0,
        };

    /// <summary>Returns a call that never exceeds the client's own limit in bytes, if <paramref name="allowed"/> is positive.</summary>
    private static Func<long, ValueTask<T>> Within<T>(long allowed, Func<long, ValueTask<T>> run) =>
        allowed <= 0 ? run : granted => granted < allowed ? run(granted) : RunAsAllowedAsync(allowed, run);

    private static async ValueTask<T> RunAsAllowedAsync<T>(long allowed, Func<long, ValueTask<T>> run)
    {
        try
        {
            return await run(allowed);
        }
        catch (ResponseTooLargeException large)
        {
            // The response exceeds the caller's own limit, so more memory from the budget would not help.
            throw new LoomException(large.Code, large.Text);
        }
    }

    private static ReadConsistency ConsistencyOf(ReadRequest request) =>
        request.Freshness switch
        {
            Freshness.Linearizable => LinearizableFor(request),
            Freshness.Local => ReadConsistency.Local,
            Freshness.Bounded
                when request.MaxAgeMicroseconds is >= 0 and <= long.MaxValue / TimeSpan.TicksPerMicrosecond =>
                ReadConsistency.Bounded(TimeSpan.FromMicroseconds(request.MaxAgeMicroseconds)),
            Freshness.Bounded => throw DataDecoding.Invalid("The max age of the read is out of range."),
            _ => throw DataDecoding.UnknownField(),
        };

    /// <summary>
    /// Returns the consistency of a linearizable read, with the key ranges (the scope) for which it must be fresh. A
    /// read under a read lease compares each of these ranges with each write under way (rule G7). So a scope of very
    /// many ranges counts as the whole store, which is always correct.
    /// </summary>
    private static ReadConsistency LinearizableFor(ReadRequest request)
    {
        const int MaxRanges = 16;
        if (request.Scope.Count == 0)
        {
            return ReadConsistency.Linearizable;
        }

        if (request.Scope.Count > MaxRanges || request.Scope.Any(static span => span.Key.IsEmpty))
        {
            return ReadConsistency.WholeStore;
        }

        KeyRange[] ranges =
        [
            .. request.Scope.Select(static span => new KeyRange(span.Key.Memory, span.RangeEnd.Memory)),
        ];
        return ReadConsistency.Linearizable with { Scope = ranges };
    }
}
