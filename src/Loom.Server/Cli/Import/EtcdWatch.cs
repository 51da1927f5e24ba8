using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Import;

/// <summary>Watches all changes of etcd after a revision, and returns them in whole revisions.</summary>
/// <remarks>
/// It is read only when a change is known to exist, so silence counts as a failure. Between reads, HTTP/2's flow
/// control bounds what is buffered.
/// </remarks>
internal sealed class EtcdWatch(ImportCalls client, long revision) : IDisposable
{
    private ResponseStream<WatchResponse>? call;

    /// <summary>The revision of etcd up to which this watch has returned all changes.</summary>
    public long Revision { get; private set; } = revision;

    /// <summary>
    /// Returns etcd's next changes, those of at least one whole revision, or null if etcd has compacted the next
    /// revision.
    /// </summary>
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

    /// <summary>
    /// Sends the request that creates the watch, which is the only one on this two-way stream, and returns the stream
    /// of responses. If sending fails, the responses end too.
    /// </summary>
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

        // Start at the last known revision, and not the next one. A compaction at the next one may have dropped its
        // deletes silently.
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
                // Check for a gap, because a watch that fell behind may skip a revision that was compacted meanwhile.
                bool follows = first.Kv.ModRevision == Revision + 1;
                Revision = events[^1].Kv.ModRevision;
                return follows ? events : null;
            }
        }

        throw CommandException.Unreachable("the watch of etcd broke off", null);
    }
}
