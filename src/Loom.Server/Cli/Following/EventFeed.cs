using Grpc.Core;
using Loom.AspNetCore.Etcd.Protos;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Server.Errors;
using Stream = Grpc.Core.AsyncDuplexStreamingCall<
    Loom.AspNetCore.Etcd.Protos.WatchRequest,
    Loom.AspNetCore.Etcd.Protos.WatchResponse
>;

namespace Loom.Server.Cli.Following;

/// <summary>
/// One watch that outlives its members: each event once, in order. It holds one response at a time. While its reader
/// is busy, later events wait in the member's history.
/// </summary>
internal sealed class EventFeed(Failover members, WatchCreateRequest request) : IDisposable
{
    // Reports of progress move the position of a quiet range. Without them, any compaction would end it at a failover.
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly FeedPosition position = new(request.StartRevision);
    private Stream? stream;
    private ulong? cluster;

    /// <summary>How long it looks for another member.</summary>
    public TimeSpan RetryFor { get; init; } = Failover.DefaultRetryFor;

    /// <summary>Hears of each stream that begins or breaks.</summary>
    public Action<string> Note { get; init; } = static _ => { };

    /// <summary>Every event before this revision has been returned; 0: no stream has begun.</summary>
    public long Next => position.Next;

    /// <summary>The next events. None: only <see cref="Next"/> may have moved.</summary>
    /// <exception cref="HistoryGoneException">Events were compacted before they were read.</exception>
    /// <exception cref="CommandException">The watch is refused, or no member was found in time.</exception>
    public async Task<IReadOnlyList<Event>> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            stream ??= await members.RunAsync(OpenAsync, members.Timeout, RetryFor, cancellationToken);
            try
            {
                return position.Take(await ReceiveAsync(stream, cancellationToken));
            }
            catch (RpcException exception)
            {
                cancellationToken.ThrowIfCancellationRequested();
                Dispose();
                string left = members.Endpoint;
                _ = members.Leave(exception);
                Note($"note: the watch at {left} has ended; looking for a member to continue it");
                await Task.Delay(Pause, cancellationToken);
            }
        }
    }

    public void Dispose()
    {
        stream?.Dispose();
        stream = null;
    }

    private async Task<Stream> OpenAsync(CallInvoker invoker, CallOptions options)
    {
        // Without "hasleader", a member that is cut off would keep the stream and stay silent.
        Stream opened = new Watch.WatchClient(invoker).Watch(
            new Metadata { { "hasleader", "true" } },
            cancellationToken: options.CancellationToken
        );
        try
        {
            WatchResponse created = await CreateAsync(opened).WaitAsync(members.Timeout, options.CancellationToken);
            if ((cluster ??= created.Header.ClusterId) != created.Header.ClusterId)
            {
                throw CommandException.Failure(
                    $"{members.Endpoint} belongs to another cluster than the member at which the watch began",
                    "name only members of one cluster; after a restore, read the keys again and start a new watch"
                );
            }

            position.Begin(created.Header.Revision);
            Note($"note: watching from revision {Next} at {members.Endpoint}");
            await AskForProgressAsync(opened);
            return opened;
        }
        catch (TimeoutException)
        {
            opened.Dispose();
            throw new RpcException(new Status(StatusCode.DeadlineExceeded, ""));
        }
        catch
        {
            opened.Dispose();
            throw;
        }
    }

    private async Task<WatchResponse> CreateAsync(Stream opened)
    {
        WatchCreateRequest create = new(request) { StartRevision = position.Start, Fragment = true };
        await Failover.SendAsync(opened.RequestStream, new() { CreateRequest = create });
        return Check(opened, await opened.ResponseStream.MoveNext());
    }

    private async Task<WatchResponse> ReceiveAsync(Stream open, CancellationToken cancellationToken)
    {
        Task<bool> more = open.ResponseStream.MoveNext(cancellationToken);
        while (true)
        {
            try
            {
                return Check(open, await more.WaitAsync(ProgressPeriod, cancellationToken));
            }
            catch (TimeoutException)
            {
                await AskForProgressAsync(open);
            }
        }
    }

    private static Task AskForProgressAsync(Stream open) =>
        Failover.SendAsync(open.RequestStream, new() { ProgressRequest = new WatchProgressRequest() });

    /// <summary>The response that was read, unless it ends the watch.</summary>
    private WatchResponse Check(Stream open, bool hasMore)
    {
        WatchResponse response = hasMore
            ? open.ResponseStream.Current
            : throw new RpcException(new Status(StatusCode.Unavailable, "the member has closed the watch"));
        if (!response.Canceled)
        {
            return response;
        }

        string reason = EtcdError.TextOfDenial(response.CancelReason);
        string? code = reason switch
        {
            EtcdError.PermissionDenied => "LOOM1066",
            EtcdError.UserEmpty => "LOOM1050",
            _ => null,
        };
        throw response.CompactRevision > 0 ? new HistoryGoneException(Next, response.CompactRevision)
        : reason == EtcdError.InvalidToken
            ? new RpcException(new Status(StatusCode.Unauthenticated, response.CancelReason))
        : new CommandException(
            ExitCode.Failure,
            $"the watch is refused: {reason}",
            code is null ? null : ErrorText.Hint(code),
            code
        );
    }
}
