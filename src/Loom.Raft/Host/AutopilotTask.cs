using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft.Host;

/// <summary>
/// Runs the <see cref="Autopilot"/>, which replaces lost voters, while this member leads. If the autopilot is switched
/// off, it only reports what it would do.
/// </summary>
internal sealed class AutopilotTask(RaftNodeOptions options)
{
    private Autopilot? autopilot;

    /// <summary>The health of the other members as this leader sees it, as of the last <see cref="Tick"/>.</summary>
    public MemberHealth Members { get; } = new();

    /// <summary>
    /// What the autopilot would do now and why, for the status. It is null if this member does not lead.
    /// </summary>
    public AutopilotAdvice? Advice { get; private set; }

    /// <summary>
    /// Returns whether the configuration in force is committed and no transfer of leadership is running.
    /// </summary>
    public static bool IsSettled(RaftCore core) => core.Configurations[^1].Index <= core.Commit && !core.Transferring;

    /// <summary>Forgets all observations, because this member does not lead.</summary>
    public void Rest()
    {
        if (Advice is not null)
        {
            Members.Forget();
            autopilot?.Forget();
            Advice = null;
        }
    }

    /// <summary>
    /// Updates the members' health, and returns the change of the configuration that the autopilot wants to propose
    /// now, or null if there is none.
    /// </summary>
    public ProposedChange? Tick(RaftCore core, IReadOnlyList<PeerView> peers, MemberId self, long lastIndex, long now)
    {
        TimeSpan delay = ClusterSettings.FailoverDelayOf(core.Configuration, options.AutopilotFailoverDelay);
        bool isOn = delay > TimeSpan.Zero;

        // Wait at least an election timeout. Before that, a silent member still counts as present, and its vote could
        // not be moved.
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
