using System.Collections.Concurrent;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Records;
using Loom.Client.Translation;
using Loom.Core.Model;
using Loom.Etcd.Protos;

namespace Loom.Scenarios.Typed;

/// <summary>
/// Writers that know nothing of maps: one sends plain puts through Loom's client, and one through etcd's API. They move the
/// old users of <see cref="SignUps"/> to other cities, and try to give them each other's numbers.
/// </summary>
internal sealed class ScriptWriters(Fleet fleet, string map) : IAsyncDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly ConcurrentDictionary<(string Writer, bool WasApplied), bool> outcomes = [];
    private readonly GrpcChannel channel = GrpcChannel.ForAddress(
        fleet.ObserverUrl,
        new()
        {
            HttpHandler = new SocketsHttpHandler { UseProxy = false },
            DisposeHttpClient = true,
        }
    );
    private Task running = Task.CompletedTask;

    public ConcurrentQueue<Finding> Found { get; } = [];

    /// <summary>Whether each writer has had a put applied, and one refused.</summary>
    public bool HaveSeenAllOutcomes => outcomes.Count == 4;

    public void Start() =>
        running = Task.WhenAll(RunAsync("a raw put", TryPutAsync), RunAsync("etcd's put", TryEtcdPutAsync));

    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await running;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        stop.Dispose();
        channel.Dispose();
    }

    private async Task RunAsync(string writer, Func<byte[], byte[], Task<bool>> tryPut)
    {
        while (!stop.IsCancellationRequested)
        {
            long began = Environment.TickCount64;
            int id = Random.Shared.GetItems(SignUps.OldUsers, 1)[0];
            int owner = Random.Shared.Next(3) == 0 ? Random.Shared.GetItems(SignUps.OldUsers, 1)[0] : id;
            byte[] key = new MapKeys(map).Record(RecordKeyText.Parse(FormattableString.Invariant($"{id}")));
            User user = SignUps.OldUser(owner, city: Random.Shared.Next(10));
            try
            {
                bool wasApplied = await tryPut(key, JsonSerializer.SerializeToUtf8Bytes(user));
                outcomes[(writer, wasApplied)] = true;
                if (wasApplied != (owner == id))
                {
                    Found.Enqueue(
                        new(wasApplied ? Anomaly.Duplicate : Anomaly.UnexpectedError, $"{writer} of {user} for {id}")
                    );
                }
            }
            catch (Exception error)
                when (error is RpcException or LoomException { IsTransient: true } or OutcomeUnknownException)
            {
                // The put has met a fault. The indexes must be right whether it was applied or not.
            }

            await Caller.RestAsync(began, leavesRoom: true);
        }
    }

    private async Task<bool> TryPutAsync(byte[] key, byte[] value)
    {
        try
        {
            await fleet.Witness.PutAsync(new PutOperation(key, value));
            return true;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.UniqueViolation)
        {
            return false;
        }
    }

    private async Task<bool> TryEtcdPutAsync(byte[] key, byte[] value)
    {
        try
        {
            PutRequest put = new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(value) };
            await new KV.KVClient(channel).PutAsync(put, cancellationToken: stop.Token);
            return true;
        }
        catch (RpcException refusal)
            when (refusal.Trailers.GetValue(CallMetadata.CodeTrailer) == LoomError.NameOf(LoomErrorCode.UniqueViolation)
            )
        {
            return false;
        }
    }
}
