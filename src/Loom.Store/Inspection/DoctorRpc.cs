using System.Buffers.Binary;
using Loom.Raft;

namespace Loom.Store.Inspection;

/// <summary>
/// The topics and timeouts of the requests between members that the dashboard, <c>loom doctor</c> and <c>loom debug
/// collect</c> use.
/// </summary>
internal static class DoctorRpc
{
    /// <summary>The topic that asks for a <see cref="MemberReport"/> without the part that only root may see.</summary>
    public const string Report = "loom.report";

    /// <summary>
    /// The RPC topic that asks a member for its complete <see cref="MemberReport"/>, with the part that only root may
    /// see. <see cref="Wait(TimeSpan)"/> encodes the request.
    /// </summary>
    public const string RootReport = "loom.report.root";

    /// <summary>
    /// The topic that probes a link. The response is two i64: the ticks of the UTC clock, and the applied index.
    /// </summary>
    public const string Probe = "loom.doctor.probe";

    /// <summary>
    /// The topic that asks for metrics in the text format of Prometheus. Only members with a client port respond.
    /// </summary>
    public const string Metrics = "loom.doctor.metrics";

    public static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(100);
    public static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(15);

    /// <summary>Encodes a request that says how long the caller waits for the response, as i32 milliseconds.</summary>
    public static byte[] Wait(TimeSpan wait)
    {
        byte[] request = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(request, (int)wait.TotalMilliseconds);
        return request;
    }

    public static TimeSpan Wait(ReadOnlySpan<byte> request) =>
        Wait(request.Length < sizeof(int) ? 0 : BinaryPrimitives.ReadInt32LittleEndian(request));

    /// <summary>
    /// Returns a requested wait, clamped to the allowed range. For 0 it returns <see cref="UsualWait"/>.
    /// </summary>
    public static TimeSpan Wait(long milliseconds) =>
        milliseconds == 0
            ? UsualWait
            : TimeSpan.FromMilliseconds(
                Math.Clamp(milliseconds, ShortestWait.TotalMilliseconds, LongestWait.TotalMilliseconds)
            );

    public static bool Hears(RaftNodeStatus status, MemberId other) =>
        status.Peers.Any(peer => peer.Id == other && peer.IsHeard);
}
