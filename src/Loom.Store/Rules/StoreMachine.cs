using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Rules;

/// <summary>
/// Decides what a committed command changes: a pure function of (state, command) (T4). It stages into the view's batch
/// and never touches the store;
/// a refusal is a response that leaves the batch empty (decision 0030). Whether a response is wanted must not influence
/// the batch or the outcome.
/// </summary>
internal static class StoreMachine
{
    public static Decision Decide(Command command, StagedView state, bool wantsResult)
    {
        // Proposers checked the same before; here it protects the state from a proposer that did not (another version,
        // another client).
        LoomErrorCode refusal = RequestChecks.Check(command) is { } error
            ? error.Code
            : Authorization.Check(command, state.Auth, state.Leases);
        refusal = refusal != 0 ? refusal : AlarmRule.Stops(state.Alarms, command);
        refusal = refusal != 0 ? refusal : ImportRule.Stops(state.Import, command);
        Decision decision =
            refusal != 0
                ? Decision.Refuse(refusal, state.Batch.BeginRevision)
                : command switch
                {
                    PutCommand put => PutRule.Decide(put.Put, state, wantsResult),
                    DeleteCommand delete => DeleteRule.Decide(delete.Delete, state, wantsResult),
                    TransactionCommand transaction => TransactionRule.Decide(
                        transaction.Transaction,
                        state,
                        wantsResult
                    ),
                    CompactCommand compact => CompactRule.Decide(compact, state, wantsResult),
                    LeaseGrantCommand grant => LeaseRule.Grant(grant, state, wantsResult),
                    LeaseRevokeCommand revoke => LeaseRule.Revoke(revoke.Id, state, wantsResult),
                    LeaseRenewCommand renew => LeaseRule.Renew(renew, state, wantsResult),
                    LeaseExpireCommand expire => LeaseRule.Expire(expire, state, wantsResult),
                    AlarmCommand alarm => AlarmRule.Decide(alarm, state, wantsResult),
                    AuthCommand auth => AuthRule.Decide(auth, state, wantsResult),
                    AuthenticateCommand login => AuthRule.Authenticate(login, state, wantsResult),
                    AuditNoteCommand => new Decision(
                        new Outcome(0, 0, state.Revision, 0),
                        wantsResult ? new Revision(state.Revision) : null
                    ),
                    TokenUseCommand uses => AuthRule.Use(uses, state, wantsResult),
                    ImportStep step => ImportRule.Decide(step, state),
                    _ => throw new ArgumentOutOfRangeException(nameof(command)),
                };
        if (decision.Outcome.Code == 0 && command is not ImportStep)
        {
            decision = WithIndexes(decision, command, state);
        }

        if (decision.Outcome.Code != 0)
        {
            state.Batch.Discard();
        }
        else if (command is not ControlCommand)
        {
            LeaseKeysRule.Follow(state);
        }

        return decision;
    }

    private static Decision WithIndexes(Decision decision, Command command, StagedView state)
    {
        long before = state.Revision;
        LoomErrorCode refusal = IndexRule.Complete(state, mayRefuse: command is not ControlCommand);
        if (refusal != 0)
        {
            return Decision.Refuse(refusal, state.Batch.BeginRevision);
        }

        // A command that only reindexes has got its revision just now.
        return state.Revision == before
            ? decision
            : new Decision(
                decision.Outcome with
                {
                    Revision = state.Revision,
                },
                decision.Result is TransactionResult result
                    ? result with
                    {
                        Revision = new Revision(state.Revision),
                    }
                    : decision.Result
            );
    }
}
