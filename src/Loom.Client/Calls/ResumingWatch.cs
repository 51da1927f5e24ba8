using System.Runtime.CompilerServices;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>A watch that survives the loss of its server, and misses or repeats no event.</summary>
/// <remarks>Each message says through which revision the watch is complete, and the stream at the next server resumes
/// from there. While there is no server the watch waits, as it does on a replica. It ends when the client ends,
/// because after a restore the same revisions may name other events (rule H2).</remarks>
/// <param name="shared">The shared state of the client.</param>
/// <param name="caller">The credentials of the watcher.</param>
/// <param name="request">What to watch. It must have a start revision.</param>
internal sealed class ResumingWatch(SharedClientState shared, Credentials caller, WatchRequest request)
{
    private const int MaxLogins = 3;

    private readonly CallRunner runner = shared.Runner;
    private long next = request.StartRevision;

    private ClientHistory History => shared.Servers.History;

    /// <summary>
    /// If true, the watch refuses to start exactly at the compacted revision, and a stream ends when its server has no
    /// leader.
    /// </summary>
    public bool IsStrict { get; init; }

    /// <summary>Returns the events of the watch as batches, and hides each change of server.</summary>
    /// <param name="showsBookmarks">Whether each bookmark (a report of progress without events) beyond the start
    /// revision is delivered as an empty batch.</param>
    /// <param name="token">Ends the watch.</param>
    public async IAsyncEnumerable<WatchBatch> ReadAsync(
        bool showsBookmarks,
        [EnumeratorCancellation] CancellationToken token
    )
    {
        await foreach (WatchStep step in FollowAsync(token).ConfigureAwait(false))
        {
            if (step.News is { Bookmark: false } news)
            {
                yield return ClientTranslation.Batch(news);
            }
            else if (showsBookmarks && step.News is not null && next > request.StartRevision)
            {
                yield return new WatchBatch(new Revision(next - 1), []);
            }
        }
    }

    /// <summary>
    /// Returns each message of the watch, and an item each time that its gRPC stream ends, after which it reconnects.
    /// The first message of each stream is a bookmark, which only reports a revision. The sequence ends only with an
    /// exception.
    /// </summary>
    public async IAsyncEnumerable<WatchStep> FollowAsync([EnumeratorCancellation] CancellationToken token)
    {
        for (int failures = 0, logins = 0; ; failures++)
        {
            (ServerConnection server, Metadata headers) = await ConnectAsync(token).ConfigureAwait(false);
            using Stream stream = new(
                server,
                IsStrict ? [.. headers, new(CallMetadata.RequireLeader, "true")] : headers,
                NextRequest(),
                History,
                token
            );
            while (await stream.NextAsync().ConfigureAwait(false) is { } news)
            {
                failures = 0;
                logins = 0;
                Take(news);
                yield return new WatchStep(server, next, news);
            }

            token.ThrowIfCancellationRequested();
            ThrowIfHistoryEnded();
            if (!caller.Renew(headers, stream.Error.Code) || ++logins > MaxLogins)
            {
                await RecoverAsync(server, stream.Error, failures, token).ConfigureAwait(false);
            }

            yield return new WatchStep(server, next, null, stream.Error);
        }
    }

    /// <summary>
    /// Returns the request that resumes the watch on a new gRPC stream. If <see cref="IsStrict"/> is set, it starts one
    /// revision early, so that the server refuses if that one is gone: of the compacted revision itself, a server has
    /// only each key's last change (rule S2).
    /// </summary>
    private WatchRequest NextRequest() => new(request) { StartRevision = next > 1 && IsStrict ? next - 1 : next };

    /// <summary>
    /// Advances the watch's next revision past a message from the server, and removes from the message the events that
    /// were delivered before. A message with nothing new becomes a bookmark, which only reports progress.
    /// </summary>
    private void Take(WatchNews news)
    {
        ThrowIfHistoryEnded();
        History.Reach(news.Position);
        if (news.Compacted is { } end)
        {
            throw new WatchCompactedException(end.Message, new Revision(news.Revision));
        }

        if (news.Events is [{ } first, ..] && first.Pair.ModRevision < next)
        {
            KeyChange[] fresh = [.. news.Events.Where(change => change.Pair.ModRevision >= next)];
            news.Events.Clear();
            news.Events.Add(fresh);
            news.Bookmark = fresh.Length == 0;
        }

        // A server that is behind may report progress that the reader has had already.
        news.Bookmark |= news.Revision < next - 1;
        next = Math.Max(next, news.Revision + 1);
        History.Seen.Raise(Math.Min(news.Revision, news.CurrentRevision));
    }

    private void ThrowIfHistoryEnded()
    {
        if (History.HasEnded)
        {
            throw History.WatchEnd();
        }
    }

    private async ValueTask<(ServerConnection, Metadata)> ConnectAsync(CancellationToken token)
    {
        while (true)
        {
            ThrowIfHistoryEnded();
            ClientCall call = runner.Begin(CallKind.Read, token);
            try
            {
                return await runner.PrepareAsync(call, caller).ConfigureAwait(false);
            }
            catch (LoomException exception)
                when (exception.IsTransient && !(IsStrict && exception.Code == LoomErrorCode.ClusterMismatch))
            {
                // Pause, because an overloaded server refuses a login at once. ClusterMismatch is retried too, because
                // the wrong cluster may still be replaced by the restored one.
                await Task.Delay(TimeSpan.FromMilliseconds(100), token).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask RecoverAsync(
        ServerConnection server,
        LoomException error,
        int failures,
        CancellationToken token
    )
    {
        try
        {
            await runner
                .RecoverAsync(runner.Begin(CallKind.Read, token), server, error, failures)
                .ConfigureAwait(false);
        }
        catch (LoomException) when (History.HasEnded)
        {
            throw History.WatchEnd();
        }
        catch (LoomException last) when (AttemptFailure.MayPass(error) && last.Code != LoomErrorCode.Corruption)
        {
            // The backoff took longer than the timeout of a call. A watch has no timeout, so it goes on.
        }
    }

    /// <summary>
    /// The gRPC stream that carries the watch from one server. It ends when the client fails over to another server.
    /// </summary>
    private sealed class Stream(
        ServerConnection server,
        Metadata headers,
        WatchRequest request,
        ClientHistory history,
        CancellationToken token
    ) : IDisposable
    {
        private readonly CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
            token,
            server.Left,
            history.Ended
        );
        private AsyncServerStreamingCall<WatchNews>? call;

        /// <summary>
        /// The error with which this gRPC stream of the watch has ended. If the server has ended it without an error,
        /// the code is NoQuorum.
        /// </summary>
        public LoomException Error
        {
            get => field ?? new(LoomErrorCode.NoQuorum, "The server has ended the watch.");
            private set;
        }

        /// <summary>
        /// Returns the next message, or null if the stream has ended. <see cref="Error"/> then says why.
        /// </summary>
        public async ValueTask<WatchNews?> NextAsync()
        {
            try
            {
                using ServerConnection.Waiter waiter = server.Wait();
                call ??= server.Data.Watch(request, headers, cancellationToken: ending.Token);
                return await call.ResponseStream.MoveNext(CancellationToken.None).ConfigureAwait(false)
                    ? call.ResponseStream.Current
                    : null;
            }
            catch (Exception exception) when (exception is RpcException or ObjectDisposedException)
            {
                Error = AttemptFailure.Of(exception, server, wasBegun: false);
                return null;
            }
        }

        public void Dispose()
        {
            call?.Dispose();
            ending.Dispose();
        }
    }
}
