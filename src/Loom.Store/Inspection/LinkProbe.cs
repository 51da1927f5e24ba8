using System.Buffers.Binary;
using System.Diagnostics;
using Loom.Raft;

namespace Loom.Store.Inspection;

/// <summary>
/// Measures the link to another member: the round-trip time, the offset of that member's clock, and how far this member
/// lags behind it.
/// </summary>
internal sealed class LinkProbe(IRaftNode node)
{
    /// <summary>
    /// The number of probes for each link. The fastest one counts, because the first must also connect, and a busy
    /// machine delays some.
    /// </summary>
    private const int Probes = 5;
    private const int ResponseBytes = 2 * sizeof(long);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    public byte[] Respond()
    {
        byte[] response = new byte[ResponseBytes];
        BinaryPrimitives.WriteInt64LittleEndian(response, DateTime.UtcNow.Ticks);
        BinaryPrimitives.WriteInt64LittleEndian(response.AsSpan(sizeof(long)), node.Status.AppliedIndex);
        return response;
    }

    /// <summary>
    /// Measures the link to one member. It probes for at most half of the caller's <paramref name="wait"/>, and then
    /// gives this member up to a third of it to catch up.
    /// </summary>
    public async Task<LinkReport> MeasureAsync(MemberId other, TimeSpan wait, CancellationToken cancellationToken)
    {
        LinkReport link = new() { To = other.ToString() };
        long applied = await ProbeAsync(other, link, wait / 2, cancellationToken).ConfigureAwait(false);

        // Under load, two members are never at the same entry. So this member lags only if it stays behind a fixed
        // entry.
        long began = Stopwatch.GetTimestamp();
        while (node.Status.AppliedIndex < applied && Stopwatch.GetElapsedTime(began) < wait / 3)
        {
            await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
        }

        RaftNodeStatus status = node.Status;
        link.EntriesBehind = Math.Max(0, applied - status.AppliedIndex);
        link.IsConnected = DoctorRpc.Hears(status, other);
        if (status.Peers.FirstOrDefault(peer => peer.Id == other) is { } known)
        {
            link.Problem = known.Problem.Length > 0 ? known.Problem : null;
            link.ProtocolVersion = known.ProtocolVersion;
            if (link.IsConnected && known.Clock.Rate is { } rate)
            {
                link.ClockFasterPercent = Math.Round(100 * rate.Faster, 3);
                link.ClockFasterErrorPercent = Math.Round(100 * rate.Error, 3);
            }

            link.ClockPause = PauseReport.Of(known.Clock.Pause);
            link.RoundTripMilliseconds ??=
                link.IsConnected && double.IsFinite(known.RttMilliseconds)
                    ? Math.Round(known.RttMilliseconds, 3)
                    : null;
        }

        return link;
    }

    /// <summary>
    /// Sends a few requests to another member to measure the round trip and the offset of its clock, and stores the
    /// results in <paramref name="link"/>. Returns that member's applied index at its first response, or 0 if it did
    /// not respond.
    /// </summary>
    private async Task<long> ProbeAsync(
        MemberId other,
        LinkReport link,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        long began = Stopwatch.GetTimestamp();
        long? applied = null;
        for (int i = 0; i < Probes && limit - Stopwatch.GetElapsedTime(began) is { Ticks: > 0 } left; i++)
        {
            long sent = DateTime.UtcNow.Ticks;
            MemberResponse response = await node
                .Rpc.CallAsync(other, DoctorRpc.Probe, default, left, cancellationToken)
                .ConfigureAwait(false);
            if (response.Problem is not null || response.Bytes.Length < ResponseBytes)
            {
                // Timers may fire a little early.
                link.IsLate = !link.HasAnswered && Stopwatch.GetElapsedTime(began) > limit * 0.9;
                break;
            }

            Note(link, response, sent, DateTime.UtcNow.Ticks);
            applied ??= BinaryPrimitives.ReadInt64LittleEndian(response.Bytes.Span[sizeof(long)..]);
        }

        return applied ?? 0;
    }

    private static void Note(LinkReport link, MemberResponse response, long sent, long received)
    {
        // The other member read its clock between our two readings. So their midpoint is off by at most half the
        // interval.
        double error = Math.Abs(received - sent) / 2.0;
        double offset = BinaryPrimitives.ReadInt64LittleEndian(response.Bytes.Span) - sent - error;
        if (!link.HasAnswered || Milliseconds(error) < link.ClockErrorMilliseconds)
        {
            link.ClockOffsetMilliseconds = Milliseconds(offset);
            link.ClockErrorMilliseconds = Milliseconds(error);
        }

        link.RoundTripMilliseconds = Math.Min(
            link.RoundTripMilliseconds ?? double.MaxValue,
            Milliseconds(response.RoundTrip.Ticks)
        );
        link.HasAnswered = true;
    }

    private static double Milliseconds(double ticks) => Math.Round(ticks / TimeSpan.TicksPerMillisecond, 3);
}
