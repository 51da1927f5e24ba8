using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Passes what the connections have measured about clocks on to the core, and logs each change. The core learns which
/// members' clocks are too doubtful for a read lease (rule G8), and whether its own clock runs too fast (rule T5). It
/// runs on the loop.
/// </summary>
internal sealed class ClockWatch(HostContext context, RaftCore core, MemberPeers peers)
{
    private const long Interval = 100_000_000;

    private readonly long began = context.Now();
    private readonly ILogger log = context.Log;
    private Dictionary<MemberId, (bool IsRefused, ClockPause? Pause)> logged = [];
    private Configuration? members;
    private long dueAt;
    private bool disagreed;

    public void Tick(long now)
    {
        if (now < dueAt && ReferenceEquals(members, core.Configuration))
        {
            return;
        }

        dueAt = now + Interval;
        members = core.Configuration;
        (Member Member, ClockReading Clock)[] others =
        [
            .. members.Members.Where(one => one.Id != core.Self).Select(one => (one, peers.Transport.ClockOf(one.Id))),
        ];
        core.Inputs.DoubtedClocks = [.. others.Where(one => !one.Clock.IsTrusted).Select(one => one.Member.Id)];
        core.ClockRatio = OwnRatio(others.Select(one => one.Clock));
        logged = others.ToDictionary(one => one.Member.Id, one => Log(one.Member, one.Clock));

        // A sole voter first gives the other members time to be heard, before it relies on its own date.
        bool mayBeAlone = others.Length == 0 || now - began > context.Settings.Channels.SilenceLimit;
        if (mayBeAlone && Array.TrueForAll(others, one => one.Member.Role != MemberRole.Voter))
        {
            context.Dates.TickAlone(now);
        }

        LogDate();
    }

    /// <summary>
    /// Returns how many times as fast this member's clock runs as most of the others, or 1 if it is within the margin.
    /// At least two other clocks must be slower, because one alone proves nothing.
    /// </summary>
    internal static double OwnRatio(IEnumerable<ClockReading> others)
    {
        ClockRate[] measured = [.. others.Select(one => one.Rate).OfType<ClockRate>()];
        double[] slower =
        [
            .. measured.Where(rate => rate is { IsSurelyOutsideMargin: true, Faster: < 0 }).Select(rate => rate.Faster),
        ];
        return slower.Length >= 2 && 2 * slower.Length > measured.Length ? 1 / Math.Max(1 + slower.Max(), 0.01) : 1;
    }

    private (bool IsRefused, ClockPause? Pause) Log(Member member, ClockReading clock)
    {
        (bool wasRefused, ClockPause? known) = logged.GetValueOrDefault(member.Id);
        if (clock.Pause is { Lost: > 0 } pause && pause != known)
        {
            log.LogWarning(
                RaftEvents.ClockPaused,
                "The clock of {Member} stood still for {Seconds:0.##} s. With read leases, its reads may have been stale just afterwards. Stop a member before you pause its virtual machine",
                member.Label,
                pause.Lost / 1e9
            );
        }

        bool leads = core.Role == RaftRole.Leader;
        if (leads && !wasRefused && clock.Rate is { IsSurelyOutsideMargin: true } rate)
        {
            log.LogWarning(
                RaftEvents.ClockDiffers,
                "The clock of {Member} runs {Percent:0} % {Direction} than that of this leader, so that member gets no read lease. To see which clock is wrong, run: loom doctor",
                member.Label,
                100 * Math.Abs(rate.Faster),
                rate.Faster > 0 ? "faster" : "slower"
            );
            return (true, clock.Pause);
        }

        if (leads && wasRefused && clock.IsTrusted)
        {
            log.LogInformation(
                RaftEvents.ClockAgrees,
                "The clock of {Member} runs like that of this leader again",
                member.Label
            );
        }

        return (leads && wasRefused && !clock.IsTrusted, clock.Pause);
    }

    private void LogDate()
    {
        context.Date.LogChange(log);

        // Wait until a leader is known, because at a start the third member may be heard a moment after the second.
        bool disagree = context.Dates.Disagree && !core.Leader.IsNone;
        if (disagree && !disagreed)
        {
            log.LogWarning(
                RaftEvents.NoAgreedDate,
                "The dates of the running members differ, and no majority says which is right. All that goes by the date waits meanwhile. Synchronize the clocks, or start another member"
            );
        }

        disagreed = disagree;
    }
}
