using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Rules;

/// <summary>
/// Decides on alarms. Raising an active alarm changes nothing, nor does disarming an inactive one, so both may be
/// repeated.
/// Also decides what an active alarm stops, by the table of alarms alone (T4, S6). NOSPACE stops commands that may make
/// the state larger. CORRUPT stops every write.
/// Alarm commands always pass, or no caller could disarm an alarm. Commands for users and their tokens pass, or no
/// caller could show that it may disarm one. Lease renewals pass, or all leases would be due when the alarm is
/// disarmed.
/// </summary>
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

        // As in etcd: the alarm as it is active now; of a disarming the one that was, or none.
        Alarm? response = command.Raises ? known ?? wanted : known;
        return new Decision(
            new Outcome(0, 0, state.Revision, response is null ? 0 : 1),
            wantsResult ? new AlarmResult(new Revision(state.Revision), response) : null
        );
    }

    /// <summary>Why a command is refused while these alarms are active, or 0.</summary>
    public static LoomErrorCode Stops(AlarmTable alarms, Command command) =>
        command
            is AlarmCommand
                or AuthCommand
                or AuthenticateCommand
                or AuditNoteCommand
                or TokenUseCommand
                or LeaseRenewCommand
            ? 0
        : alarms.Has(AlarmKind.Corrupt) ? LoomErrorCode.CorruptAlarm
        : alarms.Has(AlarmKind.NoSpace) && SpaceCost.Of(command) > 0 ? LoomErrorCode.NoSpace
        : 0;
}
