using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Counting;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Serves one batch of Loom.Client, which is one request with several calls (rule P8). Each call runs as if it had come
/// alone, and its result is sent when it is ready. So a call that waits for a revision or for a quorum holds up no
/// other.
/// </summary>
/// <param name="caller">The view of the store with the caller's rights.</param>
/// <param name="context">The gRPC call of the batch.</param>
/// <param name="responses">The memory budget for results that the client has not received yet.</param>
/// <param name="metrics">Counts each call of the batch as a call of Read or Write.</param>
internal sealed class DataBatch(
    ILoomReplica caller,
    ServerCallContext context,
    ResponseBudget responses,
    CallMetrics metrics
)
{
    // No call waits for the budget, because it might wait for memory that its own batch holds.
    // A result takes its memory after it was read (TryHold).
    private static readonly DataOperations Reads = new(responses: null, ResponseBudget.PageBytes);

    // The result of a write cannot be dropped. So the writes of a batch together return no more than one small
    // response.
    private static readonly DataOperations Writes = new(
        responses: null,
        ResponseBudget.SmallBytes / BatchFormat.MaxCalls
    );

    private static readonly WriteOptions WithTrailers = new(WriteFlags.BufferHint);

    private readonly Channel<BatchResult> ready = Channel.CreateBounded<BatchResult>(BatchFormat.MaxCalls);
    private readonly Lock gate = new();
    private long roomBytes = ResponseBudget.SmallBytes;

    /// <summary>
    /// Runs all calls that a client has sent in one batch request at the same time, and streams their results as they
    /// become ready.
    /// </summary>
    /// <param name="request">The calls.</param>
    /// <param name="stream">Receives their results.</param>
    /// <param name="position">Returns the log position that covers all results so far, or null if there is none to
    /// send.</param>
    public async Task RunAsync(BatchRequest request, IServerStreamWriter<BatchResponse> stream, Func<string?> position)
    {
        Check(request);
        Task[] calls = [.. request.Calls.Select(ServeAsync)];
        try
        {
            for (int left = calls.Length; left > 0; )
            {
                BatchResponse response = await TakeReadyAsync();
                response.Position = position() ?? "";
                left -= response.Results.Count;
                stream.WriteOptions = left == 0 ? WithTrailers : null;
                await stream.WriteAsync(response, context.CancellationToken);
            }
        }
        finally
        {
            // The calls use the request's context, which the server gives to another request afterwards.
            await Task.WhenAll(calls);
        }
    }

    private static void Check(BatchRequest request)
    {
        if (request.HasUnknownFields)
        {
            throw DataDecoding.UnknownField();
        }

        if (
            request.Calls.Count > BatchFormat.MaxCalls
            || !request.Calls.All(static call => call is { Read: not null } or { Write.Session: not 0 })
            || request.Calls.Sum(static call => (call.Read?.Operation ?? call.Write.Write?.Operation)?.Length)
                > BatchFormat.MaxBytes
        )
        {
            throw new LoomException(
                LoomErrorCode.InvalidRequest,
                $"A batch may have {BatchFormat.MaxCalls} calls of {BatchFormat.MaxBytes} bytes in all, each a read or a write in a session. Nothing was applied. Send the calls alone."
            );
        }
    }

    private async ValueTask<BatchResponse> TakeReadyAsync()
    {
        BatchResponse response = new() { Results = { await ready.Reader.ReadAsync() } };
        while (ready.Reader.TryRead(out BatchResult? result))
        {
            response.Results.Add(result);
        }

        return response;
    }

    [SuppressMessage("Design", "CA1031", Justification = "The error ends the batch.")]
    private async Task ServeAsync(BatchItem call, int index)
    {
        string method = call.Read is null ? "/loom.v1.Data/Write" : "/loom.v1.Data/Read";
        CallMetrics.Counted counted = metrics.Begin(method, CallMetrics.Unary);
        metrics.Received(call);
        BatchResult result = new() { Index = index };
        try
        {
            if (call.Read is null)
            {
                result.Write = await Writes.WriteAsync(caller, call.Write, context);
            }
            else
            {
                ReadResponse read = await Reads.ReadAsync(caller, call.Read, context);
                result.Read = TryHold(read.CalculateSize()) ? read : null;
            }
        }
        catch (ResponseTooLargeException)
        {
            // Nothing was applied, because a write is refused before it is proposed. The empty result tells the client
            // to send the call alone.
        }
        catch (LoomException refusal)
        {
            result.Failure = BatchFormat.ToFailure(GrpcErrors.From(refusal));
        }
        catch (RpcException refusal)
        {
            result.Failure = BatchFormat.ToFailure(refusal);
        }
        catch (Exception exception)
        {
            // The batch ends with an unknown outcome for all calls that have no result yet.
            counted.End(exception);
            ready.Writer.TryComplete(exception);
            return;
        }

        metrics.Sent(result);
        counted.End((StatusCode)(result.Failure?.Status ?? 0));
        ready.Writer.TryWrite(result);
    }

    /// <summary>
    /// Reserves memory for the result of one read, until the response to the whole batch of calls was sent. Returns
    /// false if the server's memory budget for responses has no room now.
    /// </summary>
    private bool TryHold(int bytes)
    {
        lock (gate)
        {
            while (roomBytes < bytes)
            {
                if (!responses.TryHold(context.GetHttpContext().Response, ResponseBudget.PageBytes))
                {
                    return false;
                }

                roomBytes += ResponseBudget.PageBytes;
            }

            roomBytes -= bytes;
            return true;
        }
    }
}
