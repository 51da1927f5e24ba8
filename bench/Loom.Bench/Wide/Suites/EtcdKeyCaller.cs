using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using V3Lockpb;

namespace Loom.Bench.Wide.Suites;

/// <summary>A caller of etcd. As in etcd's own client, its renewals share a stream, and its locks share a lease.</summary>
internal sealed class EtcdKeyCaller(GrpcChannel channel) : IKeyCaller
{
    private readonly KV.KVClient keys = new(channel);
    private readonly Lease.LeaseClient leases = new(channel);
    private readonly V3Lockpb.Lock.LockClient locks = new(channel);
    private long? lease;
    private AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse>? renewals;
    private AsyncDuplexStreamingCall<WatchRequest, WatchResponse>? watch;

    public async Task<byte[]?> GetAsync(byte[] key) =>
        (await keys.RangeAsync(new RangeRequest { Key = Wrap(key) })).Kvs.FirstOrDefault()?.Value.ToByteArray();

    public Task PutAsync(byte[] key, byte[] value) => WriteAsync(key, value);

    public async Task<long> RenewAsync()
    {
        lease ??= (await GrantAsync()).ID;
        renewals ??= leases.LeaseKeepAlive();
        await renewals.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease.Value });
        return (await NextAsync(renewals.ResponseStream)).TTL;
    }

    public async Task<long> GrantAndRevokeAsync()
    {
        LeaseGrantResponse grant = await GrantAsync();
        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = grant.ID });
        return grant.TTL;
    }

    public async Task LockAndUnlockAsync(string name)
    {
        lease ??= (await GrantAsync()).ID;
        LockResponse held = await locks.LockAsync(
            new LockRequest { Name = ByteString.CopyFromUtf8(name), Lease = lease.Value }
        );
        await locks.UnlockAsync(new UnlockRequest { Key = held.Key });
    }

    public async Task<byte[]> PutAndWatchAsync(byte[] key, byte[] value)
    {
        PutResponse put = await WriteAsync(key, value);
        if (watch is null)
        {
            watch = new Watch.WatchClient(channel).Watch();
            WatchCreateRequest create = new() { Key = Wrap(key), StartRevision = put.Header.Revision };
            await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = create });
        }

        while (true)
        {
            if ((await NextAsync(watch.ResponseStream)).Events is [{ } change])
            {
                return change.Kv.Value.ToByteArray();
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        renewals?.Dispose();
        watch?.Dispose();
        return ValueTask.CompletedTask;
    }

    private static ByteString Wrap(byte[] bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static async Task<T> NextAsync<T>(IAsyncStreamReader<T> stream) =>
        await stream.MoveNext(CancellationToken.None)
            ? stream.Current
            : throw new InvalidOperationException("The stream has ended.");

    private async Task<PutResponse> WriteAsync(byte[] key, byte[] value) =>
        await keys.PutAsync(new PutRequest { Key = Wrap(key), Value = Wrap(value) });

    private async Task<LeaseGrantResponse> GrantAsync() =>
        await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = (long)IKeyCaller.LeaseTime.TotalSeconds });
}
