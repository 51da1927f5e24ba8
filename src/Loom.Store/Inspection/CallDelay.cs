using System.Buffers.Binary;
using Loom.Raft;
using Loom.Store.Reads;
using Loom.Store.Replica;

namespace Loom.Store.Inspection;

/// <summary>
/// Measures how long calls wait on a member. A slow member asks the others for this figure, to learn whether its
/// callers would gain by leaving (rule N7).
/// </summary>
internal static class CallDelay
{
    /// <summary>The RPC topic. The response is an i64 of ticks, which passes a link that drops large packets.</summary>
    public const string Topic = "loom.delay";

    /// <summary>Returns the delay of a member, or the max value if calls there do not complete at all.</summary>
    public static TimeSpan Of(RaftNodeStatus raft, FreshnessReading reads) =>
        raft.NoQuorum || raft.HasLostFiles || (raft.Failure ?? raft.LogPause ?? raft.ApplyPause) is not null
            ? TimeSpan.MaxValue
            : TimeSpan.FromTicks(Math.Max(raft.WriteDelay / TimeSpan.NanosecondsPerTick, reads.Delay.Ticks));

    public static byte[] Respond(StoreReplica replica)
    {
        // No balancer may be probing this member. The barrier keeps its figure current for the next request.
        _ = replica.Freshness.RefreshAsync();
        FreshnessReading reads = replica.Freshness.Reading;
        TimeSpan delay = reads.Failure is null ? Of(replica.Status.Raft, reads) : TimeSpan.MaxValue;
        byte[] response = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(response, delay.Ticks);
        return response;
    }

    /// <summary>Returns the delay in a response, or null if the member gave none.</summary>
    public static TimeSpan? Read(MemberResponse response) =>
        response is { Problem: null, Bytes.Length: >= sizeof(long) }
            ? TimeSpan.FromTicks(BinaryPrimitives.ReadInt64LittleEndian(response.Bytes.Span))
            : null;
}
