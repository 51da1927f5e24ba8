using System.Globalization;
using Loom.Raft;

namespace Loom.Store.Model;

/// <summary>
/// Creates the exceptions that the store throws to its callers, and translates those of the Raft node. Each has an
/// error code, and a message that gives the cause, the outcome of a write and the fix, in that order.
/// </summary>
internal static class NodeErrors
{
    public const string ImportRuns =
        "An import from etcd has not finished, so the cluster serves no reads, writes or backups. Finish it with loom import; a running etcd needs --switch.";

    /// <summary>The warning that a raise of the feature level cannot be undone.</summary>
    public const string NoWayBack =
        "A raise cannot be undone. Older versions of Loom can then neither join, nor open a data directory, nor read a new backup.";

    /// <summary>
    /// Converts an error of the Raft node into the store's exception. If the caller has cancelled, that is the
    /// <see cref="OperationCanceledException"/> which .NET callers expect, and for a write its message says whether the
    /// write may still be applied.
    /// </summary>
    public static Exception Translate(RaftException exception, bool isWrite, CancellationToken cancellationToken)
    {
        if (exception.Code == RaftErrorCode.DeadlineExceeded && cancellationToken.IsCancellationRequested)
        {
            string what =
                !isWrite ? "The call was cancelled."
                : exception.Outcome == WriteOutcome.NotApplied ? "The call was cancelled. Nothing was applied."
                : "The call was cancelled; the write may still be applied.";
            return new OperationCanceledException(what, exception, cancellationToken);
        }

        if (exception is MembershipRefusedException refused)
        {
            return new MembershipException(
                refused.Refusal,
                $"The cluster keeps its members as they are: {refused.Message}.",
                refused
            );
        }

        LoomErrorCode code = exception.Code switch
        {
            RaftErrorCode.NoQuorum => LoomErrorCode.NoQuorum,
            RaftErrorCode.Overloaded => LoomErrorCode.Overloaded,
            RaftErrorCode.DeadlineExceeded => LoomErrorCode.DeadlineExceeded,
            RaftErrorCode.Stopped => LoomErrorCode.Stopped,
            RaftErrorCode.Failed => LoomErrorCode.MemberFailed,
            RaftErrorCode.LeaderChanged or RaftErrorCode.OutcomeLost => LoomErrorCode.LeaderChanged,
            RaftErrorCode.TooLarge => LoomErrorCode.RequestTooLarge,
            RaftErrorCode.BadTransferTarget => LoomErrorCode.InvalidMember,
            RaftErrorCode.CannotOpen => LoomErrorCode.CannotOpen,
            RaftErrorCode.NotLeader => LoomErrorCode.NotLeader,
            RaftErrorCode.Corruption => LoomErrorCode.Corruption,
            RaftErrorCode.NoSpace => LoomErrorCode.NoSpace,
            RaftErrorCode.NewHistory => LoomErrorCode.NewEpoch,
            _ => LoomErrorCode.MemberFailed,
        };
        bool unknown = isWrite && exception.Outcome == WriteOutcome.Unknown;
        string outcome =
            !isWrite ? ""
            : unknown ? " Outcome of this write: unknown."
            : " Outcome of this write: not applied.";
        string message = $"{exception.Cause.TrimEnd('.')}.{outcome} {Fix(code, mayBeApplied: unknown)}".TrimEnd();
        return unknown
            ? new OutcomeUnknownException(code, message, exception)
            : new LoomException(code, message, WriteOutcome.NotApplied, exception);
    }

    public const string ObserverMayHoldMost =
        "If all members are lost, the observers may hold the newest copy. Save it with loom backup save FILE --endpoints OBSERVER (ILoomMaintenance.OpenBackupAsync), and restore that.";

    /// <summary>Returns the NoQuorum error of an observer that has no member to get its data from.</summary>
    /// <param name="problem">What the observer has found at the addresses of the members.</param>
    /// <param name="cause">The error of the Raft node, which has the outcome of a write.</param>
    /// <param name="isWrite">True if the call was a write, so that the message must state its outcome.</param>
    public static LoomException NoSource(string problem, RaftException cause, bool isWrite)
    {
        bool isUnknown = isWrite && cause.Outcome == WriteOutcome.Unknown;
        string outcome = isWrite ? $" Outcome of this write: {(isUnknown ? "unknown" : "not applied")}." : "";
        string text =
            $"{char.ToUpperInvariant(problem[0])}{problem[1..].TrimEnd('.')}.{outcome} Local reads work. The observer goes on by itself when its cluster returns. {ObserverMayHoldMost}";
        return isUnknown
            ? new OutcomeUnknownException(LoomErrorCode.NoQuorum, text, cause)
            : new LoomException(LoomErrorCode.NoQuorum, text, WriteOutcome.NotApplied, cause);
    }

    public const string ApplyNeedsValue =
        "A committed write needs a damaged value, and no member that responds has a good copy. Start the members that are down, and run loom doctor";

    /// <summary>
    /// Returns the error for a committed write whose response needs a damaged record. Its outcome is unknown, because
    /// the caller does not learn which branch ran, or what the write replaced.
    /// </summary>
    public static OutcomeUnknownException ResponseDamaged(LoomException damage) =>
        new(damage.Code, $"The write was committed, but its response needs a damaged record. {damage.Text}", damage);

    public static LoomException TooLarge(int bytes, int limit) =>
        new(
            LoomErrorCode.RequestTooLarge,
            $"The request has {bytes} bytes, and at most {limit} are accepted. Outcome of this write: not applied. {Fix(LoomErrorCode.RequestTooLarge)}"
        );

    /// <summary>Returns the error for a request that needs a higher feature level than the cluster has.</summary>
    /// <param name="level">The feature level of the cluster.</param>
    /// <param name="needed">The level that the request needs.</param>
    /// <param name="what">The words for the request in the message.</param>
    public static LoomException LevelTooLow(int level, int needed, string what) =>
        new(
            LoomErrorCode.FeatureNotSupported,
            $"The cluster has the feature level {level}, and {what} needs level {needed}. Outcome of this write: not applied. Upgrade all members, and then run: loom config set feature-level {needed}"
        );

    public static LoomException WriteTooExpensive(long budgetBytes) =>
        new(
            LoomErrorCode.RequestTooExpensive,
            $"This write needs more than its budget of {budgetBytes >> 20} MiB for the keys that it visits and changes, index entries included. Nothing was applied. {Fix(LoomErrorCode.RequestTooExpensive)}"
        );

    public static LoomException ReadTooExpensive() =>
        new(
            LoomErrorCode.RequestTooExpensive,
            "This read would go through the whole store several times. Send its ranges and conditions in several requests."
        );

    public static LoomException QueryTooExpensive() =>
        new(
            LoomErrorCode.RequestTooExpensive,
            "This query needs too much work on one record, as loops over large lists inside each other do. Call AsAsyncEnumerable() before that condition, so that it runs in your process."
        );

    /// <summary>
    /// Returns the error for a write that was applied, but whose queries of old revisions have become too expensive
    /// since it was proposed.
    /// </summary>
    public static OutcomeUnknownException ResponseTooExpensive() =>
        new(
            LoomErrorCode.RequestTooExpensive,
            "The write was committed, but its response needs too much work. Read old revisions in a request that writes nothing."
        );

    public static OutcomeUnknownException ResponseDropped() =>
        new(
            LoomErrorCode.Compacted,
            "The write was committed, but its response needs an old revision that this observer has dropped to save memory. Read that revision from a member."
        );

    public static LoomException NoRoomForEntries(long bytes) =>
        new(
            LoomErrorCode.NoSpace,
            $"The index entries or definitions of this write take {bytes} bytes, and the quota or the memory of this replica has no room for them. Nothing was applied. Index fewer values, use shorter keys, or delete records with DeleteInStepsAsync or loom del."
        );

    public static ResponseTooLargeException ResponseTooLarge(long bytes, long limit) =>
        new(
            string.Create(
                CultureInfo.InvariantCulture,
                $"the response takes about {bytes:N0} bytes of memory, and the caller allows {limit:N0}. {Fix(LoomErrorCode.ResponseTooLarge)}"
            ),
            bytes
        );

    public static LoomException TooManyWaiters(int limit) =>
        new(
            LoomErrorCode.Overloaded,
            $"{limit} reads are already waiting for a revision on this member. Try again after a moment, or ask another member."
        );

    public static LoomException TooManyOpenings() =>
        new(
            LoomErrorCode.Overloaded,
            "Too many clients are opening a session on this server. Nothing was applied. Try again after a moment, and keep one client for each process."
        );

    public static LoomException TooManyHashes(int limit) =>
        new(
            LoomErrorCode.Overloaded,
            $"{limit} calls are already waiting for a hash of the history on this member. Try again after a moment."
        );

    public static LoomException TooManyRenewals(int limit) =>
        new(
            LoomErrorCode.Overloaded,
            $"{limit} leases are already waiting for their renewal on this member. Nothing was applied. Try again after a moment, or ask another member."
        );

    public static LoomException TooManyPasswords(int limit) =>
        new(
            LoomErrorCode.Overloaded,
            $"Too many logins at once: {limit} are already waiting on this member. Nothing was applied. Try again after a moment. Clients should keep their token instead of logging in for every call."
        );

    public static LoomException EmptyPassword() =>
        new(
            LoomErrorCode.InvalidRequest,
            "The password is empty. Nothing was applied. Choose a password, or add a user without one, who then needs a client certificate."
        );

    public static LoomException LongPassword(int limit) =>
        new(
            LoomErrorCode.InvalidRequest,
            $"The password is longer than {limit} bytes. Nothing was applied. Choose a shorter one."
        );

    public static LoomException QuotaReached(long bytes, long cost, long quota) =>
        new(
            LoomErrorCode.NoSpace,
            $"The data has {bytes} bytes, this write adds up to {cost}, and the quota is {quota}. Outcome of this write: not applied. Delete keys, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
        );

    /// <summary>
    /// Returns the error for a write that the NOSPACE alarm has refused. The advice depends on whether the quota or a
    /// call has raised the alarm.
    /// </summary>
    public static LoomException NoSpaceAlarm(bool isAutomatic, long bytes, long quota) =>
        new(
            LoomErrorCode.NoSpace,
            isAutomatic
                ? $"The data has {bytes} bytes, and has reached its quota of {quota}. Outcome of this write: not applied. To see what fills it, run: loom doctor. Delete keys, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
                : "A call has raised the alarm NOSPACE, so puts are refused. Outcome of this write: not applied. It stays until: loom alarm disarm."
        );

    public static LoomException NoMemory(long memoryBytes) =>
        new(
            LoomErrorCode.NoSpace,
            $"The live keys nearly fill the {memoryBytes >> 20} MiB of memory of this replica, so it refuses puts. Outcome of this write: not applied. Deletes and reads still work. Delete keys with DeleteInStepsAsync or loom del, or give each member more memory. If you have deleted many keys and this error stays, restart the members one by one."
        );

    public static LoomException NoDisk(string why) =>
        new(
            LoomErrorCode.NoSpace,
            $"{why}. Outcome of this write: not applied. Free space on that disk; puts then work again."
        );

    /// <summary>
    /// Returns the error for a read with a maximum age, when the replica may be older than that and could not get the
    /// leader's confirmation. The error keeps the code of <paramref name="cause"/>.
    /// </summary>
    public static LoomException TooOld(TimeSpan maxAge, TimeSpan? age, LoomException cause) =>
        new(
            cause.Code,
            string.Create(
                CultureInfo.InvariantCulture,
                $"This replica cannot vouch for an age of {maxAge.TotalSeconds:0.###} s: {(age is { } known ? FormattableString.Invariant($"the leader last confirmed it {known.TotalSeconds:0.###} s ago") : "the leader has not confirmed it yet")}. Allow a greater age, or read locally. {cause.Text}"
            ),
            inner: cause
        );

    public static LoomException RevisionNotReached(long revision, long current, TimeSpan timeout) =>
        new(
            LoomErrorCode.DeadlineExceeded,
            string.Create(
                CultureInfo.InvariantCulture,
                $"This member is at revision {current} and did not reach {revision} within {timeout.TotalSeconds} s. See with loom status whether it is connected, or ask another member."
            )
        );

    public static LoomException OfBackup(string path, RaftException exception)
    {
        LoomErrorCode code =
            exception.Code == RaftErrorCode.CannotOpen ? LoomErrorCode.CannotOpen : LoomErrorCode.Corruption;
        return new LoomException(
            code,
            $"{path}: {exception.Message} Nothing was changed.",
            WriteOutcome.NotApplied,
            exception
        );
    }

    public static LoomException EmptyBackup(LoomBackupReport backup) =>
        new(
            LoomErrorCode.EmptyBackup,
            $"{backup.Path} is not damaged, but holds no key: it has revision {backup.Revision} of the cluster {backup.ClusterId:x}. {Fix(LoomErrorCode.EmptyBackup)}"
        );

    public static LoomException TargetExists(string path) =>
        new(
            LoomErrorCode.TargetExists,
            $"{path} exists already. Nothing was changed. Choose another name, or move it away."
        );

    public static LoomException Importing() => new(LoomErrorCode.NotInitialized, ImportRuns);

    public static LoomException Condemned() =>
        new(
            LoomErrorCode.Corruption,
            "The data of this member differs from that of the majority, so it serves none of it. It is copying the right data from another member. Ask another member until then."
        );

    public static LoomException BadBump(long bump, long revision) =>
        new(
            LoomErrorCode.InvalidRequest,
            string.Create(
                CultureInfo.InvariantCulture,
                $"the revision {revision} cannot be raised by {bump}. Nothing was changed. Raise it by 0 or more; the default is {LoomBackup.DefaultRevisionBump}."
            )
        );

    public static ObjectDisposedException Disposed() =>
        new(
            "LoomStore",
            "The store was disposed of, or its host has stopped. It takes no new call. End the work that uses the store first, or open the store again."
        );

    public static LoomException NotOpen() =>
        new(
            LoomErrorCode.Stopped,
            "The store is not open yet. Nothing was applied. The host opens it when it starts, so do not call it from a constructor or before app.Run(). Move the call into a hosted service, where it waits for the store."
        );

    public static LoomException StillOpening(string progress) =>
        new(
            LoomErrorCode.NotInitialized,
            $"{progress} Nothing was applied. Try again, or send requests only to servers whose check loom-ready is healthy."
        );

    public static LoomException StoppedWhileOpening() =>
        new(LoomErrorCode.Stopped, "The host has stopped before its store was open. Nothing was applied.");

    private static string Fix(LoomErrorCode code, bool mayBeApplied) =>
        code switch
        {
            LoomErrorCode.DeadlineExceeded when !mayBeApplied =>
                "Try again; see with loom status whether members are missing.",

            // The node's own message says what to do.
            LoomErrorCode.RequestTooLarge
            or LoomErrorCode.CannotOpen
            or LoomErrorCode.Corruption
            or LoomErrorCode.NoSpace => "",
            _ => Fix(code),
        };

    private static string Fix(LoomErrorCode code) => LoomError.Find(code)!.Fix;
}
