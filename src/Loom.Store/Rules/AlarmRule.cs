using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Raises and disarms alarms, and decides which commands an active alarm stops. Raising an active alarm or disarming an
/// inactive one changes nothing, so both may be retried.
/// </summary>
/// <remarks>
/// <para>What is stopped depends on the table of alarms alone, so all replicas agree (rules T4 and S6). NOSPACE stops
/// commands that may enlarge the state, and CORRUPT stops every write. These always pass:</para>
/// <list type="bullet">
/// <item>Alarm commands, or no caller could disarm an alarm.</item>
/// <item>Commands for users and their tokens, or no caller could prove that it may disarm one.</item>
/// <item>Lease renewals, or all leases would be due when the alarm is disarmed.</item>
/// </list>
/// </remarks>
internal static class AlarmRule
{
    public static Decision Decide(AlarmCommand command, StagedView state, bool wantsResult)
    {
        Alarm wanted = command.Alarm;
        AlarmTable before = state.Alarms;
        Alarm? known = before.Find(wanted.Kind, wanted.MemberId.Value);
        AlarmTable after = command.Raises ? before.With(wanted) : before.Without(wanted.Kind, wanted.MemberId.Value);
        if (command.Raises && known is null && ReferenceEquals(before, after))
        {
            return Decision.Refuse(LoomErrorCode.InvalidRequest, state.Batch.BeginRevision);
        }

        if (!ReferenceEquals(before, after))
        {
            state.Batch.Alarms = after;
        }

        // As in etcd, a raise returns the alarm that is now active, and a disarm the one that was active, if any.
        Alarm? response = command.Raises ? known ?? wanted : known;
        return new Decision(
            new Outcome(0, 0, state.Revision, response is null ? 0 : 1),
            wantsResult ? new AlarmResult(new Revision(state.Revision), response) : null
        );
    }

    /// <summary>Returns the code with which these alarms refuse a command, or 0 if it may pass.</summary>
    public static LoomErrorCode Stops(AlarmTable alarms, Command command) =>
        command.Kind.Has(CommandTraits.PassesAlarms) ? 0
        : alarms.Has(AlarmKind.Corrupt) ? LoomErrorCode.CorruptAlarm
        : alarms.Has(AlarmKind.NoSpace) && SpaceCost.Of(command) > 0 ? LoomErrorCode.NoSpace
        : 0;
}
