using System.Runtime.CompilerServices;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.Store;

namespace Loom.Client.Calls;

/// <summary>
/// One watch over any number of servers. Each message says through which revision the watch is complete, and the next
/// stream begins right behind it. So no event is missed or repeated. Without a server it waits, as a replica does.
/// </summary>
/// <param name="runner">The client's.</param>
/// <param name="caller">Who watches.</param>
/// <param name="seen">The client's.</param>
/// <param name="query">With a first revision.</param>
internal sealed class ResumingWatch(CallRunner runner, Credentials caller, SeenRevision seen, WatchQuery query)
{
    private const int MaxLogins = 3;

    public async IAsyncEnumerable<WatchBatch> ReadAsync([EnumeratorCancellation] CancellationToken token)
    {
        long next = query.From.Number;
        for (int failures = 0, logins = 0; ; failures++)
        {
            (ServerConnection server, Metadata headers) = await ConnectAsync(token).ConfigureAwait(false);
            using Stream stream = new(server, headers, query with { From = new Revision(next) }, token);
            while (await stream.NextAsync().ConfigureAwait(false) is { } news)
            {
                if (news.Compacted is { } end)
                {
                    throw new WatchCompactedException(
                        (LoomErrorCode)end.Code,
                        end.Message,
                        new Revision(news.Revision)
                    );
                }

                // A server that is behind may report progress that the reader has had already.
                bool isNew = news.Revision >= next - 1;
                (failures, logins, next) = (0, 0, Math.Max(next, news.Revision + 1));
                seen.Raise(Math.Min(news.Revision, news.CurrentRevision));
                if (isNew && !news.Bookmark)
                {
                    yield return ClientTranslation.Batch(news);
                }
            }

            token.ThrowIfCancellationRequested();
            if (!caller.Renew(headers, stream.Error.Code) || ++logins > MaxLogins)
            {
                await RecoverAsync(server, stream.Error, failures, token).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask<(ServerConnection, Metadata)> ConnectAsync(CancellationToken token)
    {
        while (true)
        {
            ClientCall call = runner.Begin(CallKind.Read, token);
            try
            {
                return await runner.PrepareAsync(call, caller).ConfigureAwait(false);
            }
            catch (LoomException exception) when (exception.IsTransient)
            {
                // An overloaded server refuses a login at once.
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
        catch (LoomException) when (AttemptFailure.MayPass(error))
        {
            // The pause was longer than the time of a call. A watch has no such limit.
        }
    }

    /// <summary>The watch at one server. It ends when the client leaves that server.</summary>
    private sealed class Stream(ServerConnection server, Metadata headers, WatchQuery query, CancellationToken token)
        : IDisposable
    {
        private readonly CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
            token,
            server.Left
        );
        private AsyncServerStreamingCall<WatchNews>? call;

        /// <summary>Why it has ended.</summary>
        public LoomException Error
        {
            get => field ?? new(LoomErrorCode.NoQuorum, "The server has ended the watch.");
            private set;
        }

        /// <summary>Null: it has ended.</summary>
        public async ValueTask<WatchNews?> NextAsync()
        {
            try
            {
                using ServerConnection.Waiter waiter = server.Wait();
                call ??= server.Data.Watch(ClientTranslation.Request(query), headers, cancellationToken: ending.Token);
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
