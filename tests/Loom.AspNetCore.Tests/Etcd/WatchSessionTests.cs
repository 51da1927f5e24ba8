using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Loom.Etcd.Services;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd;

[TestFixture]
internal sealed class WatchSessionTests
{
    /// <summary>
    /// gRPC resets the stream when a write is cancelled. The client would not hear that the node stops, and some clients
    /// give up their watch then.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_response_on_its_way_is_not_cancelled_when_the_stream_ends()
    {
        string directory = Directory.CreateTempSubdirectory("loom-session-").FullName;
        try
        {
            await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            await using LoomWatchStream watches = store.OpenWatches();
            using CancellationTokenSource ending = new();
            EndingWriter writer = new(ending);
            WatchResponses responses = new(writer, new Pipe().Writer);
            using WatchSession session = new(store, watches, new HeaderSource(new(store)), new ApiLimits(), responses);
            Assert.That(
                async () => await session.RunAsync(new OneWatch(), ending),
                Throws.InstanceOf<OperationCanceledException>()
            );
            Assert.That((writer.Written, writer.WasCancelled), Is.EqualTo((1, false)));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>The stream ends while its first response is on its way.</summary>
    private sealed class EndingWriter(CancellationTokenSource ending) : IServerStreamWriter<WatchResponse>
    {
        public int Written { get; private set; }

        public bool WasCancelled { get; private set; }

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(WatchResponse message) => throw new NotSupportedException();

        public Task WriteAsync(WatchResponse message, CancellationToken cancellationToken)
        {
            EndDuringWrite(cancellationToken);
            return Task.CompletedTask;
        }

        /// <summary>It stays on its thread, because waiting for a busy pool can outlast the time that a last write gets.</summary>
        private void EndDuringWrite(CancellationToken write)
        {
            ending.Cancel();
            WasCancelled = write.IsCancellationRequested;
            Written++;
        }
    }

    private sealed class OneWatch : IAsyncStreamReader<WatchRequest>
    {
        private bool isRead;

        public WatchRequest Current { get; } =
            new() { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") } };

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (isRead)
            {
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }

            isRead = true;
            return true;
        }
    }
}
