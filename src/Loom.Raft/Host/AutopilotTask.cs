using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft.Host;

/// <summary>
/// Asks the <see cref="Autopilot"/> while this member leads. Where it is switched off, it says what it would do.
/// </summary>
internal sealed class AutopilotTask(RaftNodeOptions options)
{
    private Autopilot? autopilot;

    /// <summary>What this member sees of the others while it leads, as of the last <see cref="Tick"/>.</summary>
    public MemberHealth Members { get; } = new();

    /// <summary>What it would do now and why, for people; null: this member does not lead.</summary>
    public AutopilotAdvice? Advice { get; private set; }

    /// <summary>The configuration in force is committed, and leadership is not being transferred.</summary>
    public static bool IsSettled(RaftCore core) => core.Configurations[^1].Index <= core.Commit && !core.Transferring;

    /// <summary>This member does not lead.</summary>
    public void Rest()
    {
        if (Advice is not null)
        {
            Members.Forget();
            autopilot?.Forget();
            Advice = null;
        }
    }

    /// <summary>What to propose now, or null.</summary>
    public ProposedChange? Tick(RaftCore core, IReadOnlyList<PeerView> peers, MemberId self, long lastIndex, long now)
    {
        TimeSpan delay = ClusterSettings.FailoverDelayOf(core.Configuration, options.AutopilotFailoverDelay);
        bool isOn = delay > TimeSpan.Zero;

        // Before an election timeout, a silent member still counts as present, and its vote would go nowhere.
        long timeout = Math.Max((isOn ? delay : TimeSpan.FromSeconds(30)).Ticks, options.ElectionTimeout.Ticks) * 100;
        autopilot ??= new Autopilot(timeout, Members);
        autopilot.Timeout = timeout;
        autopilot.RemovalDelay =
            ClusterSettings.RemovalDelayOf(core.Configuration, options.AutopilotRemovalDelay).Ticks * 100;
        Members.Tick(self, peers, lastIndex, now);
        AutopilotAdvice advice = autopilot.Tick(core.Configuration, IsSettled(core), core.ClusterTime);
        Advice = isOn
            ? advice
            : new AutopilotAdvice(null, $"The autopilot is switched off. If it were on: {advice.Reason}");
        return isOn && advice.Change is { } change ? new ProposedChange(change, advice.Reason) : null;
    }
}
