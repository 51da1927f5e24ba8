using System.Reflection;
using Grpc.Net.Client;
using Loom.Client.Protos.Etcd;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;

namespace Loom.Server.Tests.Hosting;

[TestFixture]
internal sealed class NodeHostStopTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Goal: each part of a stop may take long, and the whole still fits (N5). Method: a leader whose hand-over no
    /// member takes, a call that never ends, and a store that needs all but a moment of its own limit to close. The
    /// test moves the clock that measures the stop: 4.3 of 4.7 seconds.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_stop_in_which_everything_is_slow_still_closes_the_store()
    {
        int port = FreePorts.Take();
        ServeSettings settings = new()
        {
            ListenClientUrls = [$"http://127.0.0.1:{port}"],
            Store = new LoomOptions { DataDirectory = Path.GetTempPath() },
        };
        LoomStore inner = ImmediateNode.OpenStore();
        ILoomReplica slow = DispatchProxy.Create<ILoomReplica, SlowStore>();
        FakeTimeProvider time = new();
        ((SlowStore)slow).Inner = inner;
        ((SlowStore)slow).Time = time;
        SharedText output = new();
        using CancellationTokenSource stop = new();
        NodeHost host = new(settings, (_, _, _) => Task.FromResult(slow), output.Writer, time);
        Task<int> run = host.RunAsync(stop.Token);
        using GrpcChannel channel = GrpcChannel.ForAddress($"http://127.0.0.1:{port}");
        await ((SlowStore)slow).Ready.Task.WaitAsync(Timeout);
        Task<RangeResponse> endless = new KV.KVClient(channel)
            .RangeAsync(new RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("k") })
            .ResponseAsync;
        await ((SlowStore)slow).Called.Task.WaitAsync(Timeout);

        await stop.CancelAsync();
        await ((SlowStore)slow).HandingOver.Task.WaitAsync(Timeout);
        time.Advance(TimeSpan.FromMilliseconds(900));
        Assert.That(output.Read, Does.Contain("leadership was not handed over").After(60_000, 10));
        time.Advance(TimeSpan.FromMilliseconds(1000));
        await ((SlowStore)slow).Closing.Task.WaitAsync(Timeout);
        time.Advance(SlowStore.TimeToClose);
        Assert.That(await run.WaitAsync(Timeout), Is.Zero);
        Assert.That(output.Read(), Does.Contain("loom: stopped").And.Not.Contain("not closed within"));
        Assert.That(async () => await endless, Throws.InstanceOf<Grpc.Core.RpcException>());
        await inner.DisposeAsync();
    }

    /// <summary>The store's interface with three answers of its own; everything else is the inner store's.</summary>
    internal class SlowStore : DispatchProxy
    {
        public static readonly TimeSpan TimeToClose = TimeSpan.FromMilliseconds(2400);

        public TimeProvider Time { get; set; } = null!;

        public ILoomReplica Inner { get; set; } = null!;

        public TaskCompletionSource Ready { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Called { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource HandingOver { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Closing { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            switch (targetMethod!.Name)
            {
                case "get_Status":
                    LoomStatus status = Inner.Status;
                    Raft.Member self = status.Configuration.Members[0];
                    return status with
                    {
                        Configuration = status.Configuration with
                        {
                            Members = [self, self with { Id = new MemberId(7), Name = "other" }],
                        },
                    };
                case nameof(ILoomReplica.As):
                    // As slow for every caller.
                    return this;
                // The start needs the real one, for the calls between members.
                case "get_Cluster" when Ready.Task.IsCompleted:
                    ILoomCluster cluster = Create<ILoomCluster, SlowCluster>();
                    ((SlowCluster)cluster).Store = this;
                    return cluster;
                case nameof(ILoomReplica.RangeAsync):
                    Called.TrySetResult();
                    return new ValueTask<RangeResult>(new TaskCompletionSource<RangeResult>().Task);
                case nameof(ILoomReplica.ReadBarrierAsync):
                    Ready.TrySetResult();
                    return targetMethod.Invoke(Inner, args);
                case nameof(IAsyncDisposable.DisposeAsync):
                    Task closed = Task.Delay(TimeToClose, Time);
                    Closing.TrySetResult();
                    return new ValueTask(closed);
                default:
                    return targetMethod.Invoke(Inner, args);
            }
        }
    }

    /// <summary>Never finishes a transfer of leadership.</summary>
    internal class SlowCluster : DispatchProxy
    {
        public SlowStore Store { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (targetMethod!.Name != nameof(ILoomCluster.TransferLeadershipAsync))
            {
                return targetMethod.Invoke(Store.Inner.Cluster, args);
            }

            Store.HandingOver.TrySetResult();
            return Task.Delay(System.Threading.Timeout.Infinite, (CancellationToken)args![1]!);
        }
    }
}
