using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Decides what a committed command changes. Every write ends here, on every replica, in the order of the log.
/// </summary>
/// <remarks>
/// <para>The log holds commands, and not their effects. Each replica computes those, so all must reach exactly the
/// same result, also when they replay the log after a restart. That is why the decision depends only on the state
/// and the command: it uses no clock and no random number, and time comes only from the entry (rule T4).</para>
/// <para>Deciding is separate from changing. The rules only <i>stage</i> changes in the <see cref="WriteBatch"/> of a
/// <see cref="StagedView"/>, and <c>AppliedState</c> installs them afterwards. So a command that is refused halfway
/// needs no rollback.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A refusal is an ordinary outcome with an error code, and leaves the batch empty (decision 0030). An exception
/// would stop the replica.</item>
/// <item>All work is charged to a meter, and a command that exceeds its budget is refused (rule S12).</item>
/// <item>A command adds one revision, however many keys it changes, or none if it changes no key. Only an import brings
/// its own revisions.</item>
/// <item>Only the replica at which the caller waits builds a full response. Whether one is wanted must not influence
/// the batch or the outcome, or the replicas would diverge.</item>
/// </list>
/// </remarks>
internal static class StoreMachine
{
    /// <summary>Decides one command, and stages its changes in the batch of <paramref name="state"/>.</summary>
    /// <param name="command">The committed command.</param>
    /// <param name="state">The state before the command, with an empty batch.</param>
    /// <param name="wantsResult">True if a caller on this replica waits for the full response, such as the previous
    /// value of a key.</param>
    /// <returns>The outcome, which is the same on every replica, and the response if one was wanted.</returns>
    public static Decision Decide(Command command, StagedView state, bool wantsResult)
    {
        try
        {
            return Stage(command, state, wantsResult);
        }
        catch (WorkExceededException exceeded) when (exceeded.Meter == state.Batch.Meter)
        {
            state.Batch.Discard();
            return Decision.Refuse(LoomErrorCode.RequestTooExpensive, state.Batch.BeginRevision);
        }
    }

    private static Decision Stage(Command command, StagedView state, bool wantsResult)
    {
        LoomErrorCode refusal = FindRefusal(command, state);
        Decision decision =
            refusal != 0 ? Decision.Refuse(refusal, state.Batch.BeginRevision) : RunRule(command, state, wantsResult);
        if (decision.Outcome.Code == 0 && command is not ControlCommand)
        {
            decision = WithIndexes(decision, command, state);
        }

        if (decision.Outcome.Code != 0)
        {
            state.Batch.Discard();
        }
        else if (command is not ControlCommand)
        {
            // A lease that Loom has granted for a TTL ends with its last key.
            LeaseKeysRule.Follow(state);
        }

        return decision;
    }

    /// <summary>
    /// Runs the checks that all commands share: form, rights, alarms and import. Returns the first error code, or 0.
    /// </summary>
    /// <remarks>
    /// The proposer has made the same checks, but on a state that may have changed since. Repeating them also protects
    /// the state from a proposer that has not made them, such as another version or another client.
    /// </remarks>
    private static LoomErrorCode FindRefusal(Command command, StagedView state)
    {
        if (RequestChecks.Check(command) is { } error)
        {
            return error.Code;
        }

        LoomErrorCode refusal = Authorization.Check(command, state.Auth, state.Leases);
        if (refusal != 0)
        {
            return refusal;
        }

        refusal = AlarmRule.Stops(state.Alarms, command);
        if (refusal != 0)
        {
            return refusal;
        }

        return ImportRule.Stops(state.Import, command);
    }

    /// <summary>Passes a command to the rule for its kind. <see cref="PutRule"/> is the one to read first.</summary>
    private static Decision RunRule(Command command, StagedView state, bool wantsResult) =>
        command switch
        {
            PutCommand put => PutRule.Decide(put.Put, state, wantsResult),
            DeleteCommand delete => DeleteRule.Decide(delete.Delete, state, wantsResult),
            TransactionCommand transaction => TransactionRule.Decide(transaction.Transaction, state, wantsResult),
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

    /// <summary>
    /// Stages the index entries that follow from the command's writes, in the same revision. That may still refuse the
    /// whole command, for example for a duplicate in a unique index (rule X6). If the entries do not fit into the
    /// store, the outcome has their size.
    /// </summary>
    private static Decision WithIndexes(Decision decision, Command command, StagedView state)
    {
        LoomErrorCode refusal = state.Indexes.Complete();
        if (refusal != 0)
        {
            return Decision.Refuse(refusal, state.Batch.BeginRevision);
        }

        long added = state.Batch.Indexes.AddedBytes;
        if (added > 0 && state.StateBytes + added > command.Budget.MaxStateBytes)
        {
            return new Decision(new Outcome((int)LoomErrorCode.NoSpace, 0, state.Batch.BeginRevision, added), null);
        }

        return decision;
    }
}
