using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Loom.Store.Replica;

namespace Loom.Store.Inspection;

/// <summary>
/// Handles the requests of the member that serves the dashboard (decision 0043). The responses are JSON, to which later
/// versions may only add fields. They contain keys, but no caller is checked here, because the dashboard checks its
/// user before it shows any.
/// </summary>
internal sealed class DashboardRpcHandlers(StoreReplica replica)
{
    /// <summary>
    /// The topic that asks for the history of writes. The request is a time span in seconds, as four bytes. The
    /// response has the steps of that span, each as [writes per second, p99 in microseconds].
    /// </summary>
    public const string HistoryTopic = "loom.page.history";

    /// <summary>Registers the handlers, which stay registered until the node closes.</summary>
    public void Register(MemberRpc rpc)
    {
        Handle("loom.page.watches", json => ReplicaLists.WriteWatches(json, replica));
        Handle("loom.page.leases", json => ReplicaLists.WriteLeases(json, replica));
        Handle("loom.page.locks", json => ReplicaLists.WriteLocks(json, replica));
        Handle("loom.page.slow-queries", json => ReplicaLists.WriteSlowQueries(json, replica));
        _ = rpc.Handle("loom.page.transfer", TransferAsync);
        _ = rpc.Handle(HistoryTopic, (request, _) => ValueTask.FromResult(Json(json => WriteSteps(json, request))));

        void Handle(string topic, Action<Utf8JsonWriter> write) =>
            _ = rpc.Handle(topic, (_, _) => ValueTask.FromResult(Json(write)));
    }

    private static byte[] Json(Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> bytes = new(1024);
        using (Utf8JsonWriter json = new(bytes))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Transfers leadership to the member that the request names, which only the leader can do. The response is empty
    /// on success, and otherwise gives the reason.
    /// </summary>
    private async ValueTask<byte[]> TransferAsync(ReadOnlyMemory<byte> request, CancellationToken cancellationToken)
    {
        if (!BinaryPrimitives.TryReadUInt64LittleEndian(request.Span, out ulong target))
        {
            return "The request names no member. Nothing was changed."u8.ToArray();
        }

        try
        {
            await replica.TransferLeadershipAsync(new MemberId(target), cancellationToken).ConfigureAwait(false);
            return [];
        }
        catch (LoomException refused)
        {
            return Encoding.UTF8.GetBytes(refused.Message);
        }
    }

    private void WriteSteps(Utf8JsonWriter json, ReadOnlyMemory<byte> request)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(request.Span, out int seconds) || seconds < 1)
        {
            return;
        }

        json.WriteStartArray("steps");
        foreach (WriteStep step in replica.WriteHistory?.Read(TimeSpan.FromSeconds(seconds)) ?? [])
        {
            json.WriteStartArray();
            json.WriteNumberValue(Math.Round(step.Rate, 3));
            json.WriteNumberValue(step.P99Microseconds);
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }
}
