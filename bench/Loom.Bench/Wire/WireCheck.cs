using Google.Protobuf;
using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;

namespace Loom.Bench.Wire;

/// <summary>
/// Proves the load right with a client that is not ours: each put that it counted is a revision of the store and a
/// version of a key, and each key has the value that was sent.
/// </summary>
internal static class WireCheck
{
    private static readonly LoadSpec Puts = new("put", 32, 0.5, 0, 256, 1_000);

    /// <exception cref="InvalidOperationException">The load counted what the members do not have.</exception>
    public static async Task RunAsync(EtcdApiPeer peer, CancellationToken token)
    {
        using GrpcChannel channel = EtcdApiPeer.Open(peer.Endpoints[0]);
        KV.KVClient client = new(channel);
        RangeRequest all = new() { Key = EtcdApiPeer.Key(0), RangeEnd = EtcdApiPeer.Key(Puts.Keys) };
        RangeResponse before = await client.RangeAsync(all, cancellationToken: token);
        LoadResult load = await peer.RunAsync(Puts, token);
        RangeResponse after = await client.RangeAsync(all, cancellationToken: token);
        long revisions = after.Header.Revision - before.Header.Revision;
        long versions = after.Kvs.Sum(pair => pair.Version) - before.Kvs.Sum(pair => pair.Version);
        ByteString value = ByteString.CopyFrom(new byte[Puts.ValueSize]);
        if (
            load.Errors > 0
            || revisions != load.Calls
            || versions != load.Calls
            || after.Kvs.Any(pair => pair.Value != value)
        )
        {
            throw new InvalidOperationException(
                $"{peer.Name}: {load.Calls} puts and {load.Errors} errors were counted, but {revisions} revisions and {versions} versions were made"
            );
        }

        Console.Error.WriteLine($"{peer.Name}: {load.Calls} puts of the load are {revisions} revisions, read back");
    }
}
