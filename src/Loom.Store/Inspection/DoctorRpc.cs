using System.Buffers.Binary;
using Loom.Raft;

namespace Loom.Store.Inspection;

/// <summary>The requests between members that the dashboard, <c>loom doctor</c> and <c>loom debug collect</c> need.</summary>
internal static class DoctorRpc
{
    /// <summary>Response: <see cref="MemberReport"/>, without its part for root.</summary>
    public const string Report = "loom.report";

    /// <summary>Request: <see cref="Wait(TimeSpan)"/>. Response: <see cref="MemberReport"/>, with all its parts.</summary>
    public const string RootReport = "loom.report.root";

    /// <summary>Response: i64 ticks of the UTC clock, i64 applied index.</summary>
    public const string Probe = "loom.doctor.probe";

    /// <summary>Response: Prometheus' text. Only members with a client port respond.</summary>
    public const string Metrics = "loom.doctor.metrics";

    public static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(15);

    /// <summary>How long the caller waits for the response, as i32 milliseconds.</summary>
    public static byte[] Wait(TimeSpan wait)
    {
        byte[] request = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(request, (int)wait.TotalMilliseconds);
        return request;
    }

    public static TimeSpan Wait(ReadOnlySpan<byte> request) =>
        Wait(request.Length < sizeof(int) ? 0 : BinaryPrimitives.ReadInt32LittleEndian(request));

    /// <summary>Within the bounds; 0 is the usual wait.</summary>
    public static TimeSpan Wait(long milliseconds) =>
        milliseconds == 0
            ? UsualWait
            : TimeSpan.FromMilliseconds(
                Math.Clamp(milliseconds, ShortestWait.TotalMilliseconds, LongestWait.TotalMilliseconds)
            );

    public static bool Hears(RaftNodeStatus status, MemberId other) =>
        status.Peers.Any(peer => peer.Id == other && peer.IsHeard);
}
