using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.Raft;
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
        FakeTimeProvider time = new();
        SlowStore slow = new(inner, time);
        SharedText output = new();
        using CancellationTokenSource stop = new();
        NodeHost host = new(settings, (_, _, _) => Task.FromResult<ILoomReplica>(slow), output.Writer, time);
        Task<int> run = host.RunAsync(stop.Token);
        using GrpcChannel channel = GrpcChannel.ForAddress($"http://127.0.0.1:{port}");
        await slow.Ready.Task.WaitAsync(Timeout);
        Task<RangeResponse> endless = new KV.KVClient(channel)
            .RangeAsync(new RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("k") })
            .ResponseAsync;
        await slow.Called.Task.WaitAsync(Timeout);

        await stop.CancelAsync();
        await slow.HandingOver.Task.WaitAsync(Timeout);
        time.Advance(TimeSpan.FromMilliseconds(900));
        Assert.That(output.Read, Does.Contain("leadership was not handed over").After(60_000, 10));
        time.Advance(TimeSpan.FromMilliseconds(1000));
        await slow.Closing.Task.WaitAsync(Timeout);
        time.Advance(SlowStore.TimeToClose);
        Assert.That(await run.WaitAsync(Timeout), Is.Zero);
        Assert.That(output.Read(), Does.Contain("loom: stopped").And.Not.Contain("not closed within"));
        Assert.That(async () => await endless, Throws.InstanceOf<Grpc.Core.RpcException>());
        await inner.DisposeAsync();
    }

    /// <summary>The store's interface with three answers of its own; everything else is the inner store's.</summary>
    private sealed class SlowStore(ILoomReplica inner, TimeProvider time) : ForwardingStore(inner)
    {
        public static readonly TimeSpan TimeToClose = TimeSpan.FromMilliseconds(2400);

        public TaskCompletionSource Ready { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Called { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource HandingOver { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Closing { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override LoomStatus Status
        {
            get
            {
                LoomStatus status = base.Status;
                Raft.Member self = status.Configuration.Members[0];
                return status with
                {
                    Configuration = status.Configuration with
                    {
                        Members = [self, self with { Id = new MemberId(7), Name = "other" }],
                    },
                };
            }
        }

        // The start needs the real one, for the calls between members.
        public override ILoomCluster Cluster =>
            Ready.Task.IsCompleted ? new SlowCluster(base.Cluster, HandingOver) : base.Cluster;

        // As slow for every caller.
        public override ILoomReplica As(LoomIdentity identity) => this;

        public override ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            Called.TrySetResult();
            return new(new TaskCompletionSource<RangeResult>().Task);
        }

        public override async ValueTask DisposeAsync()
        {
            Task closed = Task.Delay(TimeToClose, time);
            Closing.TrySetResult();
            await closed;
            await base.DisposeAsync();
        }

        protected override void OnCall(string name)
        {
            if (name == nameof(ReadBarrierAsync))
            {
                Ready.TrySetResult();
            }
        }
    }

    /// <summary>Never finishes a transfer of leadership.</summary>
    private sealed class SlowCluster(ILoomCluster inner, TaskCompletionSource handingOver) : ILoomCluster
    {
        public IReadOnlyList<LoomMember> Members => inner.Members;

        public string ClusterToken => inner.ClusterToken;

        public IReadOnlyList<ClusterSetting> Settings => inner.Settings;

        public Task TransferLeadershipAsync(MemberId target, CancellationToken cancellationToken)
        {
            handingOver.TrySetResult();
            return Task.Delay(System.Threading.Timeout.Infinite, cancellationToken);
        }

        public Task<LoomMember> AddMemberAsync(
            string name,
            IReadOnlyList<string> peerUrls,
            string datacenter,
            MemberRole role,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public Task PromoteMemberAsync(MemberId member, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task DemoteMemberAsync(MemberId member, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task RemoveMemberAsync(MemberId member, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task UpdatePeerUrlsAsync(
            MemberId member,
            IReadOnlyList<string> peerUrls,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public Task<IReadOnlyList<LoomMember>> ChangeMembersAsync(
            IReadOnlyList<MemberChange> changes,
            string? acceptRisk,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public MemberChangePreview PreviewMemberChanges(IReadOnlyList<MemberChange> changes, string? acceptRisk) =>
            throw new NotSupportedException();

        public Task<SettingChange> ChangeSettingAsync(
            string name,
            string value,
            string? acceptRisk,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public Task<SettingChange> PreviewSettingAsync(
            string name,
            string value,
            string? acceptRisk,
            CancellationToken cancellationToken
        ) => throw new NotSupportedException();

        public Task<Raft.Configuration> ChangeAsync(MembershipChange change, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public MembershipPreview Preview(MembershipChange change) => throw new NotSupportedException();
    }
}
