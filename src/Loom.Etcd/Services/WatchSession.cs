using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.Etcd.Translation;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>Runs one stream of etcd's watches, with one loop that reads requests and one that writes events.</summary>
/// <remarks>
/// <para>The loops take turns at writing, and a request makes its change within its turn. So <c>created</c> comes
/// before the first event of a watch, and nothing comes after <c>canceled</c>.</para>
/// <para>Nothing is queued here. A client that does not read holds up only its own requests and events, which then wait
/// in the store's bounded buffers, or in its history.</para>
/// </remarks>
internal sealed class WatchSession(
    ILoomReplica store,
    LoomWatchStream watches,
    HeaderSource headers,
    ApiLimits limits,
    WatchResponses responses,
    CallTicket? ticket = null
) : IDisposable
{
    private const long NoWatch = -1;

    // The memory that an open watch is charged, beside its keys.
    private const int WatchBytes = 512;

    // The max number of ids of canceled watches that are remembered. Further ids are free again at once.
    private const int MaxCanceled = 65_536;

    // How long the last write may go on after the stream has ended. Cancelling a write resets the stream, and the
    // client would then not learn why it ends. A node that stops waits a little longer than this.
    private static readonly TimeSpan LastWords = TimeSpan.FromMilliseconds(200);

    private readonly SemaphoreSlim turn = new(1, 1);
    private readonly HashSet<long> fragmented = [];
    private readonly HashSet<long> canceled = [];
    private readonly Dictionary<long, int> charged = [];
    private long nextId;

    /// <summary>
    /// Disposes of the semaphore of this watch stream. Call it only after <see cref="RunAsync"/> has ended.
    /// </summary>
    public void Dispose() => turn.Dispose();

    /// <summary>
    /// Serves the watch stream, by reading the client's requests and sending it events, until <paramref name="ending"/>
    /// is cancelled. A client that has sent its last request still gets its events.
    /// </summary>
    public async Task RunAsync(IAsyncStreamReader<Wire.WatchRequest> requests, CancellationTokenSource ending)
    {
        using CancellationTokenSource writing = new();
        using CancellationTokenRegistration end = ending.Token.Register(() => writing.CancelAfter(LastWords));
        List<Task> loops =
        [
            SendAsync(ending.Token, writing.Token),
            ReceiveAsync(requests, ending.Token, writing.Token),
        ];
        try
        {
            while (loops.Count > 0)
            {
                Task ended = await Task.WhenAny(loops);
                loops.Remove(ended);
                await ended;
            }
        }
        finally
        {
            await ending.CancelAsync();
            await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SendAsync(CancellationToken ending, CancellationToken writing)
    {
        while (true)
        {
            Task<bool> more = watches.WaitToReadAsync(ending).AsTask();
            if (!more.IsCompleted && responses.HasUnflushed)
            {
                await TakeTurnAsync(() => responses.FlushAsync(writing), ending);
            }

            if (!await more)
            {
                return;
            }

            await TakeTurnAsync(
                () => watches.TryRead(out WatchMessage? message) ? SendAsync(message!, writing) : Task.CompletedTask,
                ending
            );
        }
    }

    private async Task TakeTurnAsync(Func<Task> act, CancellationToken ending)
    {
        await turn.WaitAsync(ending);
        try
        {
            await act();
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task ReceiveAsync(
        IAsyncStreamReader<Wire.WatchRequest> requests,
        CancellationToken ending,
        CancellationToken writing
    )
    {
        try
        {
            while (await requests.MoveNext(ending))
            {
                Wire.WatchRequest request = requests.Current;
                await TakeTurnAsync(() => RespondAsync(request, writing), ending);
            }
        }
        catch (IOException)
        {
            // The connection has broken. The call's token ends the other loop.
        }
    }

    private Task RespondAsync(Wire.WatchRequest request, CancellationToken writing)
    {
        switch (request.RequestUnionCase)
        {
            case Wire.WatchRequest.RequestUnionOneofCase.CreateRequest:
                return CreateAsync(request.CreateRequest, writing);
            case Wire.WatchRequest.RequestUnionOneofCase.CancelRequest
                when watches.Remove(request.CancelRequest.WatchId) || canceled.Contains(request.CancelRequest.WatchId):
                Forget(request.CancelRequest.WatchId);
                canceled.Remove(request.CancelRequest.WatchId);
                return responses.WriteAsync(
                    new()
                    {
                        Header = headers.At(store.Status.Revision),
                        WatchId = request.CancelRequest.WatchId,
                        Canceled = true,
                    },
                    writing
                );
            case Wire.WatchRequest.RequestUnionOneofCase.ProgressRequest:
                watches.RequestProgress();
                return Task.CompletedTask;
            default:
                // Like etcd, ignore the cancellation of an unknown watch, and requests that only newer clients know.
                return Task.CompletedTask;
        }
    }

    private Task CreateAsync(Wire.WatchCreateRequest request, CancellationToken writing)
    {
        try
        {
            // Check the permission first, before any other fault is reported and before the watch takes an id.
            watches.RequirePermission(WatchTranslation.Query(request).Range);
        }
        catch (LoomException exception) when (EtcdError.DenialOf(exception) is { } reason)
        {
            return RefuseAsync(reason, writing);
        }

        if (request.StartRevision < 0)
        {
            return RefuseAsync(EtcdError.Compacted, writing);
        }

        if (WatchTranslation.IsEmpty(request))
        {
            return RefuseAsync(EtcdError.EmptyWatchRange, writing);
        }

        long id = request.WatchId;
        if (id == 0)
        {
            while (IsTaken(nextId))
            {
                nextId++;
            }

            id = nextId++;
        }
        else if (IsTaken(id))
        {
            return RefuseAsync(EtcdError.DuplicateWatch, writing);
        }

        int bytes = WatchBytes + request.Key.Length + request.RangeEnd.Length;
        if (ticket?.TryTake(bytes) == false)
        {
            return RefuseAsync(EtcdError.TooManyRequests, writing);
        }

        charged[id] = bytes;
        Revision revision;
        try
        {
            revision = watches.Add(id, WatchTranslation.Query(request));
        }
        catch (LoomException exception)
            when (exception.Code == LoomErrorCode.InvalidRequest || EtcdError.DenialOf(exception) is not null)
        {
            Forget(id);
            return RefuseAsync(EtcdError.DenialOf(exception) ?? exception.Message, writing);
        }

        if (request.Fragment)
        {
            fragmented.Add(id);
        }

        return responses.WriteAsync(
            new()
            {
                Header = headers.At(revision),
                WatchId = id,
                Created = true,
            },
            writing
        );
    }

    /// <summary>
    /// Returns whether a watch id is in use. As in etcd, the id of a watch that compaction has canceled stays in use
    /// until its client cancels it too.
    /// </summary>
    private bool IsTaken(long id) => watches.Contains(id) || canceled.Contains(id);

    /// <summary>Drops what this stream keeps for a watch that has ended, and releases its charge.</summary>
    private void Forget(long id)
    {
        fragmented.Remove(id);
        if (charged.Remove(id, out int bytes))
        {
            ticket?.Give(bytes);
        }
    }

    private Task RefuseAsync(string reason, CancellationToken writing) =>
        responses.WriteAsync(
            new()
            {
                Header = headers.At(store.Status.Revision),
                WatchId = NoWatch,
                Created = true,
                Canceled = true,
                CancelReason = reason,
            },
            writing
        );

    private async Task SendAsync(WatchMessage message, CancellationToken writing)
    {
        long id = message.Watch ?? NoWatch;
        if (message.End is WatchCompactedException compacted)
        {
            Forget(id);
            if (canceled.Count < MaxCanceled)
            {
                canceled.Add(id);
            }

            await responses.WriteAsync(
                new()
                {
                    Header = headers.WithoutRevision(),
                    WatchId = id,
                    Canceled = true,
                    CompactRevision = compacted.CompactRevision.Number,
                },
                writing
            );
            return;
        }

        if (message.End is { } denied && EtcdError.DenialOf(denied) is { } reason)
        {
            // A permission was taken away meanwhile.
            Forget(id);
            await responses.WriteAsync(
                new()
                {
                    Header = headers.At(store.Status.Revision),
                    WatchId = id,
                    Canceled = true,
                    CancelReason = reason,
                },
                writing
            );
            return;
        }

        if (message.End is { } end)
        {
            // This member can no longer serve the watch. End the stream, so that the client opens its watches at
            // another one.
            throw end;
        }

        WatchBatch batch = message.Batch!;
        if (batch.IsCatchingUp || batch.IsProgress)
        {
            await SendAsync(id, batch.StoreRevision, batch.Events, 0, batch.Events.Count, writing);
            return;
        }

        // Like etcd, send one response for each revision, because some clients look only at the first event.
        for (int next = 0, following; next < batch.Events.Count; next = following)
        {
            following = WatchTranslation.EndOfRevision(batch.Events, next);
            await SendAsync(id, batch.Events[next].KeyValue.ModRevision, batch.Events, next, following, writing);
        }
    }

    private async Task SendAsync(
        long id,
        Revision revision,
        IReadOnlyList<WatchEvent> events,
        int from,
        int to,
        CancellationToken writing
    )
    {
        Wire.WatchResponse response = new() { Header = headers.At(revision), WatchId = id };
        WatchTranslation.Fill(response, events, from, to);
        IEnumerable<Wire.WatchResponse> parts = fragmented.Contains(id)
            ? WatchTranslation.Fragments(response, limits.MaxMessageBytes)
            : [response];
        foreach (Wire.WatchResponse part in parts)
        {
            await responses.AddAsync(part, writing);
        }
    }
}
