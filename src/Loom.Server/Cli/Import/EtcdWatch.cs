using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Protos.Etcd;
using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Import;

/// <summary>
/// All changes of etcd above a revision, in whole revisions. It is read only when a change is known to exist, so silence
/// is a failure. Meanwhile HTTP/2's flow control bounds what waits.
/// </summary>
internal sealed class EtcdWatch(ImportCalls client, long revision) : IDisposable
{
    private ResponseStream<WatchResponse>? call;

    /// <summary>All changes up to here were returned.</summary>
    public long Revision { get; private set; } = revision;

    /// <summary>The changes of at least one revision. Null: etcd has compacted the next one.</summary>
    public Task<List<Event>?> NextAsync() =>
        client.RunAsync(async one =>
        {
            try
            {
                call ??= await OpenAsync(one);
                return await ReadAsync(call);
            }
            catch (CommandException)
            {
                Dispose();
                throw;
            }
        });

    public void Dispose()
    {
        call?.Dispose();
        call = null;
    }

    /// <summary>Sends the one request of the stream. A failure of that also ends the responses.</summary>
    private static AsyncServerStreamingCall<WatchResponse> Begin(
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch,
        WatchCreateRequest request
    )
    {
        _ = watch
            .RequestStream.WriteAsync(new() { CreateRequest = request })
            .ContinueWith(static sent => sent.Exception, TaskScheduler.Default);
        return new(watch.ResponseStream, watch.ResponseHeadersAsync, watch.GetStatus, watch.GetTrailers, watch.Dispose);
    }

    private async Task<ResponseStream<WatchResponse>> OpenAsync(CommandClient one)
    {
        await EtcdSource.ReachAsync(one);

        // From the last known revision: a compaction at the next one may have dropped its deletes without a word.
        WatchCreateRequest all = new()
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            StartRevision = Revision,
            Fragment = true,
        };
        return await one.StreamAsync((invoker, options) => Begin(new Watch.WatchClient(invoker).Watch(options), all));
    }

    private async Task<List<Event>?> ReadAsync(ResponseStream<WatchResponse> responses)
    {
        List<Event> events = [];
        while (await responses.NextAsync() is { } response)
        {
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

        throw CommandException.Unreachable("the watch of etcd broke off", null);
    }
}
