using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>
/// One gRPC request that carries attempts of several calls (rule P8). It collects calls until it is sent, and then
/// hands each call its result as that arrives. It has no retries and no timeout, because each caller has its own.
/// </summary>
/// <param name="server">The server that the request goes to.</param>
/// <param name="history">What the client has seen, which each request names and each response advances.</param>
/// <param name="login">The headers with the credentials that all its calls share.</param>
internal sealed class CallBatch(ServerConnection server, ClientHistory history, Metadata login)
{
    private readonly Lock gate = new();
    private readonly List<BatchedCall> calls = [];
    private int bytes;
    private int waiting;
    private bool isClosed;
    private AsyncServerStreamingCall<BatchResponse>? stream;

    /// <summary>
    /// Adds a call, whose request has <paramref name="size"/> bytes, to the calls that will be sent in one gRPC
    /// request. Returns null if this batch is full or was sent.
    /// </summary>
    public BatchedCall? TryAdd(BatchItem item, int size)
    {
        lock (gate)
        {
            if (isClosed || calls.Count == BatchFormat.MaxCalls || bytes + size > BatchFormat.MaxBytes)
            {
                return null;
            }

            BatchedCall call = new(this, item);
            calls.Add(call);
            bytes += size;
            waiting++;
            return call;
        }
    }

    /// <summary>
    /// Records that the caller of one call in this batch has stopped waiting. If no other caller waits either, the gRPC
    /// request that carries the batch is cancelled.
    /// </summary>
    public void Leave(BatchedCall call)
    {
        AsyncServerStreamingCall<BatchResponse>? abandoned;
        lock (gate)
        {
            abandoned = TryEnd(call) && waiting == 0 ? stream : null;
        }

        abandoned?.Dispose();
    }

    /// <summary>
    /// Sends, in one gRPC request, the calls of this batch whose callers still wait, and completes each of them. The
    /// returned task never fails.
    /// </summary>
    [SuppressMessage("Design", "CA1031", Justification = "The callers get the error.")]
    public async Task SendAsync()
    {
        List<BatchedCall> sent = Close();
        Exception? failure = null;
        if (sent.Count > 1)
        {
            try
            {
                await ExchangeAsync(sent).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                failure = FailureOf(exception);
            }
        }

        // Without a failure, the remaining calls are sent alone.
        foreach (BatchedCall call in sent)
        {
            End(call, null, failure);
        }
    }

    private List<BatchedCall> Close()
    {
        lock (gate)
        {
            isClosed = true;
            return calls.FindAll(static call => !call.HasEnded);
        }
    }

    private async Task ExchangeAsync(List<BatchedCall> sent)
    {
        BatchRequest request = new() { Calls = { sent.Select(static call => call.Item) } };

        // The headers carry the newest position at this moment, which covers what each caller has seen (rule H1).
        using AsyncServerStreamingCall<BatchResponse> begun = server.Data.Batch(
            request,
            CallHeaders.Of(login, history, server)
        );
        lock (gate)
        {
            stream = begun;
            if (waiting == 0)
            {
                return;
            }
        }

        while (await begun.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false))
        {
            BatchResponse response = begun.ResponseStream.Current;
            history.Reach(response.Position);
            foreach (BatchResult result in response.Results)
            {
                RpcException? error = result.Failure is null ? null : BatchFormat.ToException(result.Failure);
                End(sent[result.Index], (IMessage?)result.Read ?? result.Write, error);
            }
        }

        if (Volatile.Read(ref waiting) > 0)
        {
            throw new InvalidDataException("The response to a batch lacks the result of a call.");
        }
    }

    /// <summary>
    /// Returns the error for the calls that have no result when the gRPC request that carries them fails. Returns null
    /// if the server has started none of them. The cause may then be the batch itself, for example its size, so each
    /// call must be sent alone.
    /// </summary>
    private Exception? FailureOf(Exception exception)
    {
        Exception failure = exception is RpcException or ObjectDisposedException
            ? exception
            : new RpcException(new Status(StatusCode.Internal, exception.Message, exception));
        LoomException error = AttemptFailure.Of(failure, server, wasBegun: stream is not null);
        return error.Outcome == WriteOutcome.NotApplied ? null : failure;
    }

    private void End(BatchedCall call, IMessage? response, Exception? error)
    {
        lock (gate)
        {
            if (!TryEnd(call))
            {
                return;
            }
        }

        call.Resume(response, error);
    }

    private bool TryEnd(BatchedCall call)
    {
        if (call.HasEnded)
        {
            return false;
        }

        call.HasEnded = true;
        waiting--;
        return true;
    }
}
