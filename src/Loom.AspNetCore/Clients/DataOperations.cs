using Grpc.Core;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Client.Protos;
using Loom.Store.Model;
using Loom.Store.Replica;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Runs the reads and writes of Loom.Client against the store. As in <see cref="KvService"/>, the store's own timeout
/// bounds how long they take.
/// </summary>
/// <param name="responses">The budget in which a large response waits for memory. If it is null, the call throws
/// <see cref="ResponseTooLargeException"/> instead.</param>
/// <param name="smallBytes">The size up to which a response needs no memory from that budget.</param>
internal sealed class DataOperations(ResponseBudget? responses, long smallBytes = ResponseBudget.SmallBytes)
{
    private static readonly long MostSeconds = (long)TimeSpan.MaxValue.TotalSeconds;

    public async Task<ReadResponse> ReadAsync(ILoomReplica caller, ReadRequest request, ServerCallContext context)
    {
        ReadConsistency consistency = ConsistencyOf(request);
        await caller.ReachAsync(new Revision(request.MinRevision), context.CancellationToken);
        if (request.Range is { } range)
        {
            RangeQuery query = RequestTranslation.Range(range) with { SkipsCount = request.SkipsCount };
            RangeResult read = await WithinBudgetAsync(context, request.MaxBytes, isWrite: false, bytes =>
                caller.RangeAsync(query with { MaxBytes = bytes }, consistency, CancellationToken.None)
            );
            ReadResponse response = new() { Revision = read.Revision.Number, Range = new Wire.RangeResponse() };
            ResponseTranslation.Fill(response.Range, read);
            return response;
        }

        if (request.Txn is { } txn)
        {
            Transaction transaction = TransactionOf(txn, isWrite: false);
            transaction = request.SkipsCount ? WithoutCounts(transaction) : transaction;
            TransactionResult read = await WithinBudgetAsync<TransactionResult>(
                context,
                request.MaxBytes,
                isWrite: false,
                bytes =>
                    new(
                        caller.TransactAsync(transaction with { MaxBytes = bytes }, consistency, CancellationToken.None)
                    )
            );
            return new ReadResponse { Revision = read.Revision.Number, Txn = ResponseTranslation.Txn(txn, read, null) };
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
        if (request is { Session: 0, Secret.IsEmpty: true })
        {
            return await ApplyAsync(caller, request.Write ?? new StoreWrite(), context);
        }

        ClientWrite attempt = new(request.Secret.Span, request.Session, request.Sequence, request.Floor);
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
            case StoreWrite.WriteOneofCase.Put:
                Transaction alone = WithIndexedValues(new([], [RequestTranslation.Put(write.Put)], []), write);
                PutResult put = await caller.PutAsync(alone.Puts()[0], CancellationToken.None);
                Wire.KeyValue? previous = put.Previous is null ? null : ResponseTranslation.Pair(put.Previous);
                return new()
                {
                    Revision = put.Revision.Number,
                    Deduplicated = put.WasConfirmedByRetry,
                    Put = new() { PrevKv = previous },
                };
            case StoreWrite.WriteOneofCase.Delete:
                return await DeleteAsync(caller, write, context);
            case StoreWrite.WriteOneofCase.Txn:
                return await TransactAsync(caller, write, context);
            case StoreWrite.WriteOneofCase.Grant when write.Grant.ID != 0:
                TimeSpan time = TimeSpan.FromSeconds(Math.Clamp(write.Grant.TTL, 0, MostSeconds));
                LeaseGrant lease = await caller.Leases.GrantAsync(
                    time,
                    new LeaseId(write.Grant.ID),
                    (LeaseTraits)write.LeaseTraits & LeaseTraits.All,
                    CancellationToken.None
                );
                return new() { Revision = lease.Revision.Number, GrantedSeconds = (long)lease.TimeToLive.TotalSeconds };
            case StoreWrite.WriteOneofCase.Revoke:
                return new()
                {
                    Revision = (
                        await caller.Leases.RevokeAsync(new LeaseId(write.Revoke.ID), CancellationToken.None)
                    ).Number,
                };
            case StoreWrite.WriteOneofCase.Compact:
                Revision to = new(write.Compact.Revision);
                Revision now = await caller.Maintenance.CompactAsync(
                    to,
                    write.Compact.Physical,
                    CancellationToken.None
                );
                return new() { Revision = now.Number };
            default:
                throw Invalid("The request has no write that this server knows, or a grant without an id");
        }
    }

    private async ValueTask<WriteResponse> DeleteAsync(ILoomStore caller, StoreWrite write, ServerCallContext context)
    {
        DeleteOperation delete = RequestTranslation.Delete(write.Delete);
        DeleteResult result = await WithinBudgetAsync<DeleteResult>(context, write.MaxBytes, isWrite: true, bytes =>
            new(caller.DeleteAsync(delete with { MaxBytes = bytes }, CancellationToken.None))
        );
        return new WriteResponse
        {
            Revision = result.Revision.Number,
            Deduplicated = result.WasConfirmedByRetry,
            Delete = new()
            {
                Deleted = result.DeletedCount,
                PrevKvs = { result.Previous.Select(ResponseTranslation.Pair) },
            },
        };
    }

    private async ValueTask<WriteResponse> TransactAsync(ILoomStore caller, StoreWrite write, ServerCallContext context)
    {
        Transaction transaction = WithIndexedValues(TransactionOf(write.Txn, isWrite: true, write.Turn), write) with
        {
            IsGroup = write.IsGroup,
        };
        if (write.Adds)
        {
            transaction = transaction.Success is [PutOperation put]
                ? transaction with
                {
                    Success = [put with { Adds = true }],
                }
                : throw Invalid("A transaction that adds must have one put");
        }

        TransactionResult result = await WithinBudgetAsync<TransactionResult>(
            context,
            write.MaxBytes,
            isWrite: true,
            bytes => new(caller.TransactAsync(transaction with { MaxBytes = bytes }, null, CancellationToken.None))
        );
        return new WriteResponse
        {
            Revision = result.Revision.Number,
            Deduplicated = result.WasConfirmedByRetry,
            Sum = result.Sum,
            Txn =
                result.WasConfirmedByRetry || (write.IsGroup && result.Succeeded)
                    ? new() { Succeeded = result.Succeeded }
                    : ResponseTranslation.Txn(write.Txn, result, null),
        };
    }

    private static TurnRequest? TurnOf(Turn? turn) =>
        turn is null
            ? null
            : new(
                turn.Ticket,
                (TurnStep)turn.Step,
                [.. turn.Keys.Select(one => new KeyRange(one.Key.Memory, one.RangeEnd.Memory))]
            );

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

    private static Transaction WithoutCounts(Transaction reads)
    {
        return reads with { Success = [.. reads.Success.Select(Skip)], Failure = [.. reads.Failure.Select(Skip)] };

        static Operation Skip(Operation read) =>
            read is RangeOperation { Query.CountsRest: true } range
                ? new RangeOperation(range.Query with { SkipsCount = true })
                : read;
    }

    private static Transaction WithIndexedValues(Transaction transaction, StoreWrite write)
    {
        if (write.IndexedValues.Count == 0)
        {
            return transaction;
        }

        int next = 0;
        return transaction.Puts().Count == write.IndexedValues.Count
            ? transaction.WithPuts(put => put with { IndexedValues = write.IndexedValues[next++].Memory })
            : throw Invalid("A write must have indexed values for each of its puts, or for none");
    }

    /// <summary>
    /// Converts a request into a transaction. It throws if the client has sent a transaction that can write as a read,
    /// or a read-only one as a write. etcd's limit on the number of operations does not apply here, because the store
    /// checks its own.
    /// </summary>
    private static Transaction TransactionOf(Wire.TxnRequest request, bool isWrite, Turn? turn = null) =>
        RequestTranslation.Txn(request, int.MaxValue, isLoomClient: true) with { Turn = TurnOf(turn) } is var transaction
        && transaction.IsReadOnly != isWrite
            ? transaction
            : throw Invalid("A transaction that can write must come as a write, and any other as a read");

    private static ReadConsistency ConsistencyOf(ReadRequest request) =>
        request.Freshness switch
        {
            Freshness.Linearizable => LinearizableFor(request),
            Freshness.Local => ReadConsistency.Local,
            Freshness.Bounded
                when request.MaxAgeMicroseconds is >= 0 and <= long.MaxValue / TimeSpan.TicksPerMicrosecond =>
                ReadConsistency.Bounded(TimeSpan.FromMicroseconds(request.MaxAgeMicroseconds)),
            _ => throw Invalid("The read has no freshness that this server knows"),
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

    private static LoomException Invalid(string why) =>
        new(LoomErrorCode.InvalidRequest, $"{why}. Nothing was applied.");
}
