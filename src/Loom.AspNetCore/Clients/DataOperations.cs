using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos;
using Loom.Core.Model;
using Loom.Store.Replica;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Runs the reads and writes of Loom.Client against the store. The store's own timeout bounds how long they take.
/// </summary>
/// <param name="responses">The budget in which a large response waits for memory. If it is null, the call throws
/// <see cref="ResponseTooLargeException"/> instead.</param>
/// <param name="smallBytes">The size up to which a response needs no memory from that budget.</param>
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
            TransactionResult read = await WithinBudgetAsync<TransactionResult>(
                context,
                request.MaxBytes,
                isWrite: false,
                bytes =>
                    new(
                        caller.TransactAsync(
                            transaction with
                            {
                                MaxBytes = bytes,
                            },
                            consistency,
                            context.CancellationToken
                        )
                    )
            );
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
        DeleteResult result = await WithinBudgetAsync<DeleteResult>(context, maxBytes, isWrite: true, bytes =>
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
        TransactionResult result = await WithinBudgetAsync<TransactionResult>(context, maxBytes, isWrite: true, bytes =>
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
    /// Calls <paramref name="run"/> with a small limit in bytes for its response. If the response is larger, it waits
    /// for memory from the <see cref="ResponseBudget"/>, and calls <paramref name="run"/> again with the granted bytes
    /// as the limit. A positive <paramref name="allowed"/> is the client's own limit, which is never exceeded.
    /// </summary>
    private async ValueTask<T> WithinBudgetAsync<T>(
        ServerCallContext context,
        long allowed,
        bool isWrite,
        Func<long, ValueTask<T>> run
    )
    {
        try
        {
            return await RunAsync(smallBytes);
        }
        catch (ResponseTooLargeException large) when (responses is not null)
        {
            // It is safe to run the call again, because a write that is too large was never proposed.
            return await (
                isWrite
                    ? responses.WriteAsync(context, large.Bytes, RunAsync)
                    : responses.ReadAsync(context, large.Bytes, RunAsync)
            );
        }

        ValueTask<T> RunAsync(long granted) => allowed <= 0 || granted < allowed ? run(granted) : RunAsAllowedAsync();

        async ValueTask<T> RunAsAllowedAsync()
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
    }

    /// <summary>
    /// Reads a range as <see cref="WithinBudgetAsync{T}"/> would. The result may be a <see cref="ShortPage"/>, which
    /// the client completes, unless the client has its own limit in bytes.
    /// </summary>
    private async ValueTask<RangeResult> ReadRangeAsync(
        ILoomReplica caller,
        RangeQuery query,
        long allowed,
        ReadConsistency consistency,
        ServerCallContext context
    )
    {
        if (allowed > 0 || responses is null)
        {
            return await WithinBudgetAsync(context, allowed, isWrite: false, bytes => ReadAsync(query, bytes));
        }

        try
        {
            return await ReadAsync(query, smallBytes);
        }
        catch (ResponseTooLargeException large)
        {
            return await responses.ReadRangeAsync(context, query, large.Bytes, ReadAsync);
        }

        ValueTask<RangeResult> ReadAsync(RangeQuery page, long bytes) =>
            caller.RangeAsync(page with { MaxBytes = bytes }, consistency, ReadCancellation.Of(page, context));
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
