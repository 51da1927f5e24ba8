namespace Loom.Core.Model;

/// <summary>
/// Every error code with its cause and what to do. Exceptions, the command line and docs/reference/errors.md are made
/// from it.
/// </summary>
internal static class ErrorTable
{
    public static IReadOnlyList<LoomError> All { get; } =
    [
        new(
            LoomErrorCode.InvalidRequest,
            "invalid request",
            "The request cannot work as it is.",
            "Correct what the message names."
        ),
        new(
            LoomErrorCode.EmptyKey,
            "empty key",
            "The key is empty, and a key has at least one byte.",
            "Give a key; for all keys use: loom get --prefix ''."
        ),
        new(
            LoomErrorCode.KeyNotFound,
            "key not found",
            "The put asks to keep the key's present value or lease, but the key does not exist.",
            "Put the key with a value first."
        ),
        new(
            LoomErrorCode.ValueProvided,
            "value provided",
            "A value is given together with 'ignore value' (--ignore-value).",
            "Leave one of them out."
        ),
        new(
            LoomErrorCode.LeaseProvided,
            "lease provided",
            "A lease is given together with 'ignore lease' (--ignore-lease).",
            "Leave one of them out."
        ),
        new(
            LoomErrorCode.RequestTooLarge,
            "request too large",
            "A request holds at most 1.5 MiB by default, so that one write cannot hold up all others. The index entries of one record take at most 4 MiB, and each has a copy of its key.",
            "Split the value or the transaction, store many records with LoadAsync, change many with UpdateInStepsAsync, or index fewer values. For larger requests, raise --max-request-bytes (LoomOptions.MaxRequestBytes) on every member."
        ),
        new(
            LoomErrorCode.NoQuorum,
            "no quorum",
            "This member has no contact with a leader that has a majority of the voters. Writes and linearizable reads wait for one. The other members may be working.",
            "Ask all members with: loom status. Use one that has a quorum, or start those that have stopped. Until then a member that has data serves local reads: loom get KEY --consistency s (in the library: ReadConsistency.Local). If you find on their machines that most voters are lost for good, follow docs/operate/lost-majority.md."
        ),
        new(
            LoomErrorCode.Overloaded,
            "overloaded",
            "A queue of the member is full. The call was refused before it reached the log.",
            "Try again after a moment, with fewer calls at once."
        ),
        new(
            LoomErrorCode.DeadlineExceeded,
            "deadline exceeded",
            "The time for the call was over before its outcome was known. A write may have been applied, or may still be.",
            "Repeat the write only if it is safe to apply twice, or if a condition lets only one attempt succeed. A read cannot prove that it has failed."
        ),
        new(
            LoomErrorCode.Stopped,
            "stopped",
            "The member is stopping, or is closed.",
            "Call another member (loom: --endpoints HOST:PORT,HOST:PORT), or wait until this one is open again."
        ),
        new(
            LoomErrorCode.MemberFailed,
            "member failed",
            "The member met an error after which it must not continue, such as a failed flush of its disk. It acknowledges nothing more. The other members continue.",
            "Read its log, repair the cause and start it again."
        ),
        new(
            LoomErrorCode.Compacted,
            "compacted",
            "The revision has been compacted: its history is deleted.",
            "Read at a newer revision, or without one."
        ),
        new(
            LoomErrorCode.FutureRevision,
            "future revision",
            "The revision has not been written yet.",
            "Use a revision that a response named, or none."
        ),
        new(
            LoomErrorCode.LeaseNotFound,
            "lease not found",
            "The lease does not exist, or it has expired.",
            "Grant a new lease (loom lease grant SECONDS), or put without one."
        ),
        new(
            LoomErrorCode.TooManyOperations,
            "too many operations",
            "A transaction has more than 50,000 operations, or its function has read more than 10,000 separate keys. Through etcd's API, it holds 128 operations by default.",
            "Split the transaction, or change many records with UpdateInStepsAsync. For etcd's API, you can also raise --max-txn-ops (LoomOptions.MaxTransactionOperations) on every member."
        ),
        new(
            LoomErrorCode.DuplicateKey,
            "duplicate key",
            "A transaction puts a key twice, or puts a key that it also deletes. Branches that may not run count too.",
            "Leave one of the operations out."
        ),
        new(
            LoomErrorCode.LeaderChanged,
            "leader changed",
            "Another member became the leader while the request was on its way. Nothing was applied.",
            "Try again."
        ),
        new(
            LoomErrorCode.InvalidMember,
            "bad member",
            "There is no such member, or it cannot become the leader.",
            "Choose a connected voter; loom member list shows their ids."
        ),
        new(
            LoomErrorCode.CannotOpen,
            "cannot open",
            "The store cannot be opened with this directory, address or setting.",
            "Correct what the message names."
        ),
        new(
            LoomErrorCode.Corruption,
            "corruption",
            "A file is damaged. Loom does not use damaged data. A member of a cluster copies the data from the others when it can.",
            "Do what the message says. If other members are down, start them first, then this one. Delete no data directory while a quorum is missing: it may hold the only copy. If you find on their machines that most voters are lost for good, follow docs/operate/lost-majority.md. A single member needs a backup: loom backup restore FILE."
        ),
        new(
            LoomErrorCode.NotLeader,
            "not leader",
            "Only the leader can do this.",
            "Ask the leader; loom status shows which member it is."
        ),
        new(
            LoomErrorCode.InvalidSort,
            "invalid sort",
            "The order or the target of the sort is unknown.",
            "Sort by key, version, create revision, mod revision or value."
        ),
        new(
            LoomErrorCode.NoSpace,
            "no space",
            "The data has reached its quota, the alarm NOSPACE is active, or too many members are short of disk. Puts are refused. Deletes, compactions and reads still work.",
            "See the cause with: loom status. At the quota, delete keys, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync). On a full disk, free space. An alarm that a call raised stays until: loom alarm disarm."
        ),
        new(
            LoomErrorCode.CorruptAlarm,
            "corrupt cluster",
            "The alarm CORRUPT is active: the members' data differs, and no majority agrees. Every write is refused. Reads still work.",
            "Compare the members with: loom doctor --hashes. One at a time, move the data directory of a wrong member aside, and start it again. Then: loom alarm disarm. If no two members agree, keep one of them, as in docs/operate/lost-majority.md."
        ),
        new(
            LoomErrorCode.TargetExists,
            "target exists",
            "A backup replaces no file, and a restore needs a new directory: what is there may be the only copy.",
            "Choose another name, or move away what is there; loom backup save --force replaces a file."
        ),
        new(
            LoomErrorCode.NotInitialized,
            "no data yet",
            "This member has no data yet. It is loading its data, waiting for its cluster to form, or copying data from another member. Or an import from etcd has not finished.",
            "Ask another member until then; loom status shows which ones respond."
        ),
        new(
            LoomErrorCode.RequestTooExpensive,
            "too much work",
            "All writes wait while one is applied, so its work has a budget. By default that is enough to change about 200,000 short keys, index entries included, to check 2,000,000, or to read 64 MiB of values. A read may go through the store about three times, and its response must fit into the server's memory.",
            "Use smaller ranges or fewer writes. To delete any number of keys or records, though not atomically, call DeleteInStepsAsync or run loom del. To change any number of records, call UpdateInStepsAsync."
        ),
        new(
            LoomErrorCode.ResponseTooLarge,
            "response too large",
            "A response takes more memory than the caller allows (RangeQuery.MaxBytes, Transaction.MaxBytes), or than the server can hold. Nothing was read.",
            "Read in pages, with a limit, or allow more."
        ),
        new(
            LoomErrorCode.MembershipRefused,
            "members not changed",
            "The cluster refuses a change of its members, or of a setting: the message says why.",
            "See the members with: loom member list. Try a change first with --dry-run."
        ),
        new(
            LoomErrorCode.LeaseExists,
            "lease exists",
            "A lease with this id exists already.",
            "Choose another id, or give none: then the cluster chooses one."
        ),
        new(
            LoomErrorCode.LeaseTooLong,
            "lease too long",
            "A lease lives at most 9,000,000,000 seconds.",
            "Ask for less; a key that must stay needs no lease."
        ),
        new(
            LoomErrorCode.TooManyLeases,
            "too many leases",
            "The cluster has no place for another lease. A put with a time to live is refused at 450,000 leases, and a grant at 500,000. One user may have only as many as are still free. Locks and job workers have 50,000 more.",
            "Revoke leases that are not needed (loom lease list), or delete keys that have a time to live. Let keys share a lease."
        ),
        new(
            LoomErrorCode.FeatureNotSupported,
            "feature not supported",
            "The request needs a higher feature level than the cluster has, or the server is too old for it.",
            "Upgrade all members. Then raise the level that the message names: loom config set feature-level LEVEL. Send the request again."
        ),
        new(
            LoomErrorCode.NewEpoch,
            "new epoch",
            "The cluster was restored or recovered, or its members went back to older copies of their disks. Writes may be lost, so this client or observer has ended for good.",
            "Start the process again, or create a new store. A host stops by itself, so that its supervisor restarts it. Discard the revisions that you have kept."
        ),
        new(
            LoomErrorCode.WatchLost,
            "watch lost",
            "The data of this member differed from that of the majority, so its watches may have delivered wrong events.",
            "Read the keys again on another member, then watch there from the revision after that of the response."
        ),
        new(
            LoomErrorCode.ClusterMismatch,
            "other cluster",
            "The client's servers are now in another cluster, which was not restored from the client's. It may be empty.",
            "Restore the client's cluster: docs/operate/restore.md. The client then ends, and works again after a restart. If the other cluster is the right one, restart the client."
        ),
        .. AuthErrorTable.All,
        new(
            LoomErrorCode.FenceLost,
            "fence lost",
            "The lock or election was lost before this write: its lease ended, or its key was deleted. Another client may hold it now. Nothing was applied.",
            "Stop that work and acquire again. If it happens often, use a longer time to live."
        ),
        new(
            LoomErrorCode.LockWaitAborted,
            "claim lost",
            "The place in the queue for a lock or election was lost: its lease ended, or its key was deleted. Nothing is held.",
            "Acquire again, with a lease that is renewed in time."
        ),
        new(
            LoomErrorCode.InvalidConfiguration,
            "invalid configuration",
            "An application reads its configuration from a prefix. A key or value there is not UTF-8 text, or what listens for changes in the application has failed.",
            "Put text there, or keep binary values under another prefix. Fix the listener that the message names."
        ),
        new(
            LoomErrorCode.UniqueViolation,
            "unique value taken",
            "Another record of the map has this value of a unique index.",
            "Choose another value, or change that record in the same transaction."
        ),
        new(
            LoomErrorCode.Conflict,
            "conflict",
            "Other writers changed what the transaction has read before it was applied, or the record of an object that you have read and then put.",
            "Try the transaction again, or spread the writes over more keys. Replace a read and a put with UpdateAsync."
        ),
        new(
            LoomErrorCode.UnreadableRecord,
            "unreadable record",
            "A stored key or value cannot be read as the type that the caller asks for.",
            "Read it with the type and serializer that wrote it, or replace it."
        ),
        new(
            LoomErrorCode.OutdatedMap,
            "outdated map",
            "The write does not fit the map. An index cannot read the value, because it is no JSON or an indexed property has another type. Or the writer lacks the version of a record, or a property that an update cannot keep.",
            "Compare the value with what `loom map indexes` shows, and drop an index that is no longer needed. Or use a version of the application that has the record's version or property. Only the store writes the keys under a map's `~fill/`."
        ),
        new(
            LoomErrorCode.IndexNotBuilt,
            "index not built",
            "An index is new or has changed, and its build has not ended.",
            "Try again later, because the build goes on by itself. To wait for its end, call RebuildAsync on the LoomIndex that AddIndex returns."
        ),
        new(
            LoomErrorCode.JobAlreadyExists,
            "job already exists",
            "A transaction has enqueued a job whose id the queue already has. Nothing of the transaction was applied.",
            "Use another id, or set JobOptions.ReplaceExisting or JobOptions.SkipIfExists."
        ),
        new(
            LoomErrorCode.SignalRefused,
            "signal refused",
            "The job is unknown, has ended or is being undone, or it has too many unread signals. Nothing was applied.",
            "Check the id and the queue. JobQueue.SignalOrEnqueueAsync starts a job that is not there."
        ),
        new(
            LoomErrorCode.Overflow,
            "overflow",
            "The sum of a counter and the amount does not fit into 64 bits. `IncrementAsync` throws it as an `OverflowException`.",
            "Add less, or put a smaller number first."
        ),
        new(
            LoomErrorCode.RecordExists,
            "record exists",
            "An insert has found a record with its key. Nothing was applied.",
            "Insert under another key, or replace the record with a put."
        ),
        new(
            LoomErrorCode.TooManyIndexes,
            "too many indexes",
            "A map holds 64 indexes. And the indexes and shapes of one user may take about 13 MiB, which is about 8,000 indexes, or less if other users take much. An index outlives the records of its map.",
            "Find those that no application needs with `loom map list`, and drop them with `loom map drop-index` or DropIndexAsync. In place of a map for each tenant, use one map whose key starts with the tenant."
        ),
        new(
            LoomErrorCode.ImportRefused,
            "import refused",
            "The cluster has other data or indexes, or a later run of loom import has taken over, or the source's history is not consistent.",
            "Import into a new cluster, from one source, before an application starts on it."
        ),
        new(
            LoomErrorCode.ShapeMismatch,
            "shape mismatch",
            "The class of this process differs from the stored records of its map in a way that would change or lose data, as after the rename of a property.",
            "Add the line that the message gives, or undo the change of the class."
        ),
        new(
            LoomErrorCode.TooManyShapes,
            "too many shapes",
            "The indexes and shapes of one user may take about 13 MiB, which is about 19,000 maps of small classes without indexes, or less if other users take much. A shape outlives the records of its map.",
            "Drop those of deleted maps with `loom map drop-shape`. In place of a map for each tenant, use one map whose key starts with the tenant, or set LoomMapOptions.ChecksShape to false."
        ),
        new(
            LoomErrorCode.TableWriteRefused,
            "table of EF Core",
            "Only a DbContext may change the rows of a table, because other writers do not check its columns and foreign keys.",
            "Write through the DbContext. To remove a whole database, call Database.EnsureDeleted(). To undo a wrong change, use loom revert."
        ),
        new(
            LoomErrorCode.EmptyBackup,
            "empty backup",
            "The backup holds no key, so a restore would give an empty store. Its cluster had lost its data, or had none.",
            "If the cluster should have keys, choose another backup: loom backup list shows the cluster and the keys of each."
        ),
        new(
            LoomErrorCode.BacklogFull,
            "backlog full",
            "The store is nearly full. New jobs may fill only four fifths of the quota, and the steps of jobs nine tenths, because finishing a job needs space too.",
            "Let the workers finish queued work, cancel and remove some, or raise the quota: loom config set quota SIZE (ILoomCluster.ChangeSettingAsync)."
        ),
        new(
            LoomErrorCode.RetryRefused,
            "retry refused",
            "The job cannot go on from where it has stopped, because steps were undone or a clean-up has run. Or a restart would repeat steps that were not undone. Nothing was changed.",
            "Read the reason. If the clean-up has reversed nothing: loom jobs retry --after-clean-up. To start anew: loom jobs restart, which first shows the steps that it would repeat."
        ),
    ];

    private static readonly Dictionary<LoomErrorCode, LoomError> ByCode = All.ToDictionary(error => error.Code);

    public static LoomError? Find(LoomErrorCode code) => ByCode.GetValueOrDefault(code);
}
