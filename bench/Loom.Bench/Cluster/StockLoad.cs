using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;

namespace Loom.Bench.Cluster;

/// <summary>
/// Puts and linearizable gets through Grpc.Net.Client, as users make them. The library takes much of the shared cores,
/// so the stores differ less than under <see cref="Wire.WireLoad"/>.
/// </summary>
internal static class StockLoad
{
    public const string Put = "stock-put";
    public const string Get = "stock-get";

    /// <param name="channels">The clients take them in turn. A lone client takes another one for each call.</param>
    /// <param name="spec">Its operation is one of the two above.</param>
    /// <param name="cancellationToken">Ends the load.</param>
    public static Task<LoadTotals> RunAsync(GrpcChannel[] channels, LoadSpec spec, CancellationToken cancellationToken)
    {
        KV.KVClient[] members = [.. channels.Select(channel => new KV.KVClient(channel))];
        ByteString value = ByteString.CopyFrom(new byte[spec.ValueSize]);
        return ClosedLoop.RunAsync(spec, CallAsync, cancellationToken);

        async ValueTask<bool> CallAsync(int client, long sequence)
        {
            KV.KVClient member = members[(spec.Clients == 1 ? sequence : client) % members.Length];
            ByteString key = EtcdApiPeer.Key(Random.Shared.Next(spec.Keys));
            try
            {
                if (spec.Operation == Get)
                {
                    return (await member.RangeAsync(new RangeRequest { Key = key }, default(CallOptions))).Count == 1;
                }

                await member.PutAsync(new PutRequest { Key = key, Value = value }, default(CallOptions));
                return true;
            }
            catch (RpcException)
            {
                return false;
            }
        }
    }
}
