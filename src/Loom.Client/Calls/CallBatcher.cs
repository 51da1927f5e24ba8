using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>
/// Lets small calls that start at the same moment share a request, because a gRPC request costs more CPU than the
/// store's work for such a call (rule P8).
/// </summary>
/// <remarks>A batch waits for no timer and for no other request. A work item of the thread pool sends it, so it
/// collects only the calls that are made while the pool is busy with earlier items. Batches therefore grow exactly when
/// CPU is scarce.</remarks>
internal sealed class CallBatcher
{
    private const int MaxCallBytes = BatchFormat.MaxBytes / 4;

    private readonly Lock gate = new();

    // A batch is removed when it is sent, so this holds only the identities that are calling at this moment.
    private readonly Dictionary<Route, CallBatch> collecting = [];

    /// <summary>
    /// The function that schedules the sending of a new batch of calls, by default on the thread pool. A test replaces
    /// it, to decide which calls share a batch.
    /// </summary>
    public Action<Action> Schedule { get; set; } =
        static send => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), send, preferLocal: false);

    /// <summary>
    /// Adds the request of a call to a batch, which is one gRPC request that several calls share. Returns null if the
    /// caller must send the request alone.
    /// </summary>
    /// <param name="server">The server to call. Its <see cref="ServerConnection.CallsUnderWay"/> already counts this
    /// call.</param>
    /// <param name="history">What the client has seen of its cluster.</param>
    /// <param name="login">The headers with the caller's credentials.</param>
    /// <param name="request">A request of any service.</param>
    /// <param name="size">The size of the request in bytes.</param>
    public BatchedCall? TryAdd(
        ServerConnection server,
        ClientHistory history,
        Metadata login,
        IMessage? request,
        int size
    )
    {
        // A request has one trace, so a call whose trace is recorded needs its own.
        if (
            server.CallsUnderWay == 1
            || size > MaxCallBytes
            || Activity.Current is { Recorded: true }
            || ItemOf(request) is not { } item
        )
        {
            return null;
        }

        Route route = new(server, login.GetValue("token"));
        CallBatch batch;
        BatchedCall? first;
        lock (gate)
        {
            if (collecting.GetValueOrDefault(route)?.TryAdd(item, size) is { } added)
            {
                return added;
            }

            batch = new CallBatch(server, history, login);
            first = batch.TryAdd(item, size);
            collecting[route] = batch;
        }

        ScheduleSend(route, batch);
        return first;
    }

    /// <summary>
    /// Wraps a request so that it can share one gRPC request (a batch) with others. Returns null unless it is a small
    /// read, or a write with a sequence number, which is safe to retry. A request whose response may be large is left
    /// out, because the server would only ask the client to send it alone.
    /// </summary>
    private static BatchItem? ItemOf(IMessage? request) =>
        request switch
        {
            ReadRequest { MayReturnMany: false } read => new() { Read = read },
            WriteRequest { Session: not 0, Write.ReturnsValues: false } write => new() { Write = write },
            _ => null,
        };

    private void ScheduleSend(Route route, CallBatch batch) => Schedule(() => Send(route, batch));

    private void Send(Route route, CallBatch batch)
    {
        lock (gate)
        {
            if (collecting.GetValueOrDefault(route) == batch)
            {
                collecting.Remove(route);
            }
        }

        _ = batch.SendAsync();
    }

    /// <summary>
    /// What calls must have in common to share one gRPC request (a batch): the server and the login token.
    /// </summary>
    private readonly record struct Route(ServerConnection Server, string? Token);
}
