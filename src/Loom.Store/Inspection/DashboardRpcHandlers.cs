using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Loom.Store.Replica;

namespace Loom.Store.Inspection;

/// <summary>
/// What every member tells the member that serves the dashboard (decision 0043). Responses are JSON; fields are only added.
/// They hold keys, and no caller is checked here. The dashboard checks its user before it shows any.
/// </summary>
internal sealed class DashboardRpcHandlers(StoreReplica replica, WriteTimes times, ReadCounter reads)
{
    /// <summary>Request: the span in seconds, as four bytes. Response: its steps, each [writes a second, p99 in microseconds].</summary>
    public const string HistoryTopic = "loom.page.history";

    private readonly long opened = Stopwatch.GetTimestamp();

    /// <summary>The handlers end with the node.</summary>
    public void Register(MemberRpc rpc)
    {
        Handle("loom.page.pulse", WriteStats);
        Handle("loom.page.watches", json => DashboardLists.WriteWatches(json, replica));
        Handle("loom.page.leases", json => DashboardLists.WriteLeases(json, replica));
        Handle("loom.page.locks", json => DashboardLists.WriteLocks(json, replica));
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

    /// <summary>Only the leader can hand over. The response is empty, or says why it did not.</summary>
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

    private void WriteStats(Utf8JsonWriter json)
    {
        LoomStatus status = replica.Status;
        RaftNodeStatus raft = status.Raft;
        json.WriteString("version", MemberInspector.Version.Split('+')[0]);
        json.WriteNumber("upSeconds", Math.Round(Stopwatch.GetElapsedTime(opened).TotalSeconds, 3));
        json.WriteNumber("cpuSeconds", Math.Round(Environment.CpuUsage.TotalTime.TotalSeconds, 3));
        json.WriteNumber("memory", Environment.WorkingSet);
        json.WriteNumber("commit", raft.CommitIndex);
        json.WriteNumber("applied", raft.AppliedIndex);
        json.WriteNumber("watches", status.Watches);
        json.WriteNumber("observers", raft.Observers);
        json.WriteNumber("diskFree", status.DiskFreeBytes);
        json.WriteString("trouble", raft.Failure ?? raft.LogPause ?? raft.ApplyPause ?? status.SpaceRefusal);
        json.WriteString("autopilot", raft.Autopilot);
        json.WriteBoolean("autopilotIdle", raft.IsAutopilotIdle);
        if (raft.Snapshot is { EstimatedBytes: > 0 } copy)
        {
            json.WriteNumber("copied", Math.Min(1, (double)copy.Bytes / copy.EstimatedBytes));
        }

        json.WriteStartArray("warnings");
        foreach (string warning in status.Warnings)
        {
            json.WriteStringValue(warning);
        }

        json.WriteEndArray();
        json.WriteBoolean("readLease", raft.HoldsReadLease);
        json.WriteNumber("localReads", reads.Local);
        json.WriteNumber("leaderReads", reads.Total(ReadPath.Leader));
        json.WriteNumber("failed", times.Failed);
        json.WriteStartArray("writes");
        foreach ((long microseconds, long count) in times.Read())
        {
            json.WriteStartArray();
            json.WriteNumberValue(microseconds);
            json.WriteNumberValue(count);
            json.WriteEndArray();
        }

        json.WriteEndArray();
        WritePeers(json, raft);
    }

    private static void WritePeers(Utf8JsonWriter json, RaftNodeStatus raft)
    {
        json.WriteStartObject("peers");
        foreach (PeerStatus peer in raft.Peers.Where(peer => DoctorRpc.Hears(raft, peer.Id)))
        {
            json.WriteStartObject(peer.Id.ToString());
            if (double.IsFinite(peer.RttMilliseconds))
            {
                json.WriteNumber("rtt", Math.Round(peer.RttMilliseconds, 2));
            }

            // Both numbers are of one moment. Those of two members' responses are a round trip apart.
            if (raft.Role == NodeRole.Leader)
            {
                json.WriteNumber("lag", Math.Max(0, raft.CommitIndex - peer.Match));
            }

            json.WriteEndObject();
        }

        json.WriteEndObject();
    }
}
