using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// One stream of watches: a loop that reads requests and one that writes events. They take turns at writing, and what a
/// request changes happens within its turn: so <c>created</c> comes before the first event of a watch, and nothing
/// comes after <c>canceled</c>. Nothing is queued here: a client that does not read holds up its own requests and its
/// own events, which then wait in the store's bounded buffers, or in its history.
/// </summary>
internal sealed class WatchSession(
    ILoomReplica store,
    LoomWatchStream watches,
    HeaderSource headers,
    EtcdLimits limits,
    WatchResponses responses
) : IDisposable
{
    private const long NoWatch = -1;

    // Ids of canceled watches that are remembered; more are forgotten, and then they are free again.
    private const int MaxCanceled = 65_536;

    // A write that is cancelled resets the stream, and its client would not hear why it ends. So the last one may take
    // this much longer than the stream. A node that stops waits a little longer than that.
    private static readonly TimeSpan LastWords = TimeSpan.FromMilliseconds(200);

    private readonly SemaphoreSlim turn = new(1, 1);
    private readonly HashSet<long> fragmented = [];
    private readonly HashSet<long> canceled = [];
    private long nextId;

    /// <summary>After it has run.</summary>
    public void Dispose() => turn.Dispose();

    /// <summary>
    /// Runs until <paramref name="ending"/>; a client that has no more requests still gets its events.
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
            // The connection broke: the call's token ends the rest.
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
                fragmented.Remove(request.CancelRequest.WatchId);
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
                // A cancellation of a watch that is not there, and what only newer clients know: etcd says nothing.
                return Task.CompletedTask;
        }
    }

    private Task CreateAsync(Wire.WatchCreateRequest request, CancellationToken writing)
    {
        try
        {
            // Before anything else is said of the request, and before it takes an id.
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

        Revision revision;
        try
        {
            revision = watches.Add(id, WatchTranslation.Query(request));
        }
        catch (LoomException exception)
            when (exception.Code == LoomErrorCode.InvalidRequest || EtcdError.DenialOf(exception) is not null)
        {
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
    /// The id of a watch that compaction canceled is taken until its client cancels it, too: so it is in etcd.
    /// </summary>
    private bool IsTaken(long id) => watches.Contains(id) || canceled.Contains(id);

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
            fragmented.Remove(id);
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
            fragmented.Remove(id);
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
            // The member is not what it should be: the client opens its watches again, at another one.
            throw end;
        }

        WatchBatch batch = message.Batch!;
        if (batch.IsCatchingUp || batch.IsProgress)
        {
            await SendAsync(id, batch.StoreRevision, batch.Events, 0, batch.Events.Count, writing);
            return;
        }

        // As etcd: a response for each revision. There are clients that look at the first event only.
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
