using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Import;

/// <summary>
/// All changes of etcd above a revision, in whole revisions. It is read only when a change is known to exist, so silence
/// is a failure. Meanwhile HTTP/2's flow control bounds what waits.
/// </summary>
internal sealed class EtcdWatch(RetryingClient client, long revision, CancellationToken cancellationToken) : IDisposable
{
    private GrpcChannel? channel;
    private AsyncDuplexStreamingCall<WatchRequest, WatchResponse>? call;

    /// <summary>All changes up to here were returned.</summary>
    public long Revision { get; private set; } = revision;

    /// <summary>The changes of at least one revision. Null: etcd has compacted the next one.</summary>
    public Task<List<Event>?> NextAsync() =>
        client.RunAsync(async one =>
        {
            try
            {
                call ??= await OpenAsync(one);
                return await ReadAsync(call.ResponseStream, one.Timeout);
            }
            catch (Exception exception) when (exception is RpcException or TimeoutException or CommandException)
            {
                Dispose();
                cancellationToken.ThrowIfCancellationRequested();
                throw exception as CommandException
                    ?? new CommandException(ExitCode.Unreachable, "the watch of etcd broke off");
            }
        });

    public void Dispose()
    {
        call?.Dispose();
        channel?.Dispose();
        (call, channel) = (null, null);
    }

    private async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> OpenAsync(NodeClient one)
    {
        // Finds a member that has a leader.
        await one.RangeAsync(new() { Key = ByteString.CopyFrom(0) });
        string endpoint = one.LastEndpoint!;
        channel = NodeClient.Open(endpoint, one.Tls, one.Timeout);
        CallInvoker invoker = await one.InvokerAsync(
            channel,
            endpoint,
            new(deadline: DateTime.UtcNow + one.Timeout, cancellationToken: cancellationToken)
        );
        call = new Watch.WatchClient(invoker).Watch(cancellationToken: cancellationToken);

        // From the last known revision: a compaction at the next one may have dropped its deletes without a word.
        WatchCreateRequest all = new()
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            StartRevision = Revision,
            Fragment = true,
        };
        await call
            .RequestStream.WriteAsync(new() { CreateRequest = all }, cancellationToken)
            .WaitAsync(one.Timeout, cancellationToken);
        return call;
    }

    private async Task<List<Event>?> ReadAsync(IAsyncStreamReader<WatchResponse> responses, TimeSpan timeout)
    {
        List<Event> events = [];
        while (await responses.MoveNext(cancellationToken).WaitAsync(timeout, cancellationToken))
        {
            WatchResponse response = responses.Current;
            if (response.CompactRevision > 0)
            {
                return null;
            }

            if (response.Canceled)
            {
                throw CommandException.Failure(
                    $"etcd ended the watch: {response.CancelReason}",
                    "import as etcd's root"
                );
            }

            events.AddRange(response.Events.Where(change => change.Kv.ModRevision > Revision));
            if (!response.Fragment && events is [var first, ..])
            {
                // A watch that fell behind may pass over a revision that was compacted meanwhile.
                bool follows = first.Kv.ModRevision == Revision + 1;
                Revision = events[^1].Kv.ModRevision;
                return follows ? events : null;
            }
        }

        throw new TimeoutException();
    }
}
