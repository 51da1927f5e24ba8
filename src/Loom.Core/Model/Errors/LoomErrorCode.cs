using System.Text.Json.Serialization;

namespace Loom;

/// <summary>
/// What went wrong. Numbers are stable: LOOM1007 is <see cref="NoQuorum"/> for ever. <c>loom explain</c> gives
/// the cause of each and what to do.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<LoomErrorCode>))]
public enum LoomErrorCode
{
    /// <summary>The request can never work. The message says what is wrong.</summary>
    InvalidRequest = 1001,

    /// <summary>The key is empty.</summary>
    EmptyKey = 1002,

    /// <summary>The put asks to keep the key's value or lease, but the key does not exist.</summary>
    KeyNotFound = 1003,

    /// <summary>A put has a value, and also asks to keep the stored value.</summary>
    ValueProvided = 1004,

    /// <summary>A put has a lease, and also asks to keep the key's lease.</summary>
    LeaseProvided = 1005,

    /// <summary>The request is too large.</summary>
    RequestTooLarge = 1006,

    /// <summary>No quorum of voters can be reached.</summary>
    NoQuorum = 1007,

    /// <summary>A queue of waiting calls is full. Retry after a pause.</summary>
    Overloaded = 1008,

    /// <summary>The deadline of the call has passed. If the call was a write, its outcome is unknown.</summary>
    DeadlineExceeded = 1009,

    /// <summary>The store is stopping.</summary>
    Stopped = 1010,

    /// <summary>This replica failed and serves nothing more.</summary>
    MemberFailed = 1011,

    /// <summary>The revision has been compacted.</summary>
    Compacted = 1012,

    /// <summary>The revision has not been written yet.</summary>
    FutureRevision = 1013,

    /// <summary>The lease does not exist.</summary>
    LeaseNotFound = 1014,

    /// <summary>A transaction has too many operations.</summary>
    TooManyOperations = 1015,

    /// <summary>A key is put twice in a transaction.</summary>
    DuplicateKey = 1016,

    /// <summary>Leadership changed; nothing was applied.</summary>
    LeaderChanged = 1017,

    /// <summary>The named member does not exist or cannot take leadership.</summary>
    InvalidMember = 1018,

    /// <summary>The store could not be opened; the message says what to do.</summary>
    CannotOpen = 1019,

    /// <summary>A file is damaged.</summary>
    Corruption = 1020,

    /// <summary>Only the leader can do this, and this member is not the leader.</summary>
    NotLeader = 1021,

    /// <summary>The order or the target of a sort is unknown.</summary>
    InvalidSort = 1022,

    /// <summary>
    /// There is no space for a write that would make the state larger. Deletes, compactions and alarms still work.
    /// Nothing was applied.
    /// </summary>
    NoSpace = 1023,

    /// <summary>
    /// A CORRUPT alarm is active: the replicas differ, and writes stop until an operator has looked. Nothing was
    /// applied.
    /// </summary>
    CorruptAlarm = 1024,

    /// <summary>The file or directory to write exists already, and was left as it is.</summary>
    TargetExists = 1025,

    /// <summary>
    /// This member has no data yet: its cluster has not formed, or it copies data from another member. It serves no
    /// read until then.
    /// </summary>
    NotInitialized = 1026,

    /// <summary>Applying the request would hold all writes up for too long. Nothing was applied.</summary>
    RequestTooExpensive = 1027,

    /// <summary>A response takes more memory than its caller allows.</summary>
    ResponseTooLarge = 1028,

    /// <summary>The cluster refuses a change of its members. Nothing was changed.</summary>
    MembershipRefused = 1029,

    /// <summary>A lease with this id exists already. Nothing was applied.</summary>
    LeaseExists = 1030,

    /// <summary>The time to live asked for is longer than a lease may have. Nothing was applied.</summary>
    LeaseTooLong = 1031,

    /// <summary>The cluster has reached its maximum number of leases. Nothing was applied.</summary>
    TooManyLeases = 1032,

    /// <summary>
    /// The feature level of the cluster is too low for this write, or the server is too old. Nothing was applied.
    /// </summary>
    FeatureNotSupported = 1033,

    /// <summary>Authentication is enabled, and the call came without a token. Nothing was applied.</summary>
    AuthenticationRequired = 1050,

    /// <summary>The name of a user is empty.</summary>
    UserNameEmpty = 1051,

    /// <summary>The name of a role is empty.</summary>
    RoleNameEmpty = 1052,

    /// <summary>The user does not exist, or the password is wrong.</summary>
    AuthenticationFailed = 1053,

    /// <summary>A permission was to be granted, and none was given.</summary>
    PermissionNotGiven = 1054,

    /// <summary>The change would lock root out, or a permission's range is empty. Nothing was applied.</summary>
    InvalidAuthManagement = 1055,

    /// <summary>Users or roles changed again and again while the call was under way. Nothing was applied.</summary>
    AuthRevisionOld = 1056,

    /// <summary>Authentication cannot be enabled without a user named root. Nothing was applied.</summary>
    RootUserMissing = 1057,

    /// <summary>Authentication cannot be enabled until the user root has the role root. Nothing was applied.</summary>
    RootRoleMissing = 1058,

    /// <summary>A user of this name exists. Nothing was applied.</summary>
    UserExists = 1059,

    /// <summary>There is no user of this name. Nothing was applied.</summary>
    UserNotFound = 1060,

    /// <summary>A role of this name exists. Nothing was applied.</summary>
    RoleExists = 1061,

    /// <summary>There is no role of this name. Nothing was applied.</summary>
    RoleNotFound = 1062,

    /// <summary>The user does not have this role. Nothing was applied.</summary>
    RoleNotGranted = 1063,

    /// <summary>The role does not have a permission on this range. Nothing was applied.</summary>
    PermissionNotGranted = 1064,

    /// <summary>Authentication is not enabled, so there are no tokens.</summary>
    AuthNotEnabled = 1065,

    /// <summary>The caller may not do this. Nothing was applied.</summary>
    PermissionDenied = 1066,

    /// <summary>The token is invalid or has expired. Log in again. Nothing was applied.</summary>
    InvalidToken = 1067,

    /// <summary>A password was given for a user that was made without one.</summary>
    NoPasswordUser = 1068,

    /// <summary>The maximum number of users, roles or permissions is reached. Nothing was applied.</summary>
    AuthLimitExceeded = 1069,

    /// <summary>
    /// The cluster was restored or recovered, or its members went back to older disks. The client or observer has
    /// ended for good, and each of its calls and watches fails with this code. Its host stops, so that a supervisor
    /// starts it again. Without a host, create a new store.
    /// </summary>
    NewEpoch = 1040,

    /// <summary>
    /// What a watch delivered may have been wrong: this member's state was found to differ from that of the majority.
    /// </summary>
    WatchLost = 1041,

    /// <summary>
    /// The client's servers are now in another cluster, which was not restored from the one that the client has used.
    /// Nothing was sent to it.
    /// </summary>
    ClusterMismatch = 1042,

    /// <summary>A fenced write was refused, because its writer no longer holds the lock. Nothing was applied.</summary>
    FenceLost = 1070,

    /// <summary>
    /// A caller has lost its place in the queue for a lock or an election, because its lease ended or its key was
    /// deleted. It holds nothing.
    /// </summary>
    LockWaitAborted = 1071,

    /// <summary>A key or value under the prefix of a configuration is no text.</summary>
    InvalidConfiguration = 1072,

    /// <summary>Another record of the map has this value of a unique index. Nothing was applied.</summary>
    UniqueViolation = 1090,

    /// <summary>Other writers changed the record first, again and again. Nothing was applied.</summary>
    Conflict = 1091,

    /// <summary>A stored key or value cannot be read as the type that the caller asks for.</summary>
    UnreadableRecord = 1092,

    /// <summary>
    /// An index cannot read the value. Or this process's map lacks the version of a record, or a member that an
    /// update cannot keep. Nothing was applied.
    /// </summary>
    OutdatedMap = 1093,

    /// <summary>An index was added to a map that has records, and no rebuild has ended since.</summary>
    IndexNotBuilt = 1094,

    /// <summary>
    /// A transaction has enqueued a job whose id the queue already has. Nothing of the transaction was applied.
    /// </summary>
    JobAlreadyExists = 1095,

    /// <summary>
    /// The job is unknown, has ended or is being undone, or it has too many unread signals. Nothing was applied.
    /// </summary>
    SignalRefused = 1096,

    /// <summary>
    /// A sum does not fit into 64 bits. <c>IncrementAsync</c> throws <see cref="OverflowException"/> for it.
    /// </summary>
    Overflow = 1097,

    /// <summary>An insert has found a record with its key. Nothing was applied.</summary>
    RecordExists = 1098,

    /// <summary>A map or a user has as many secondary indexes as the store allows. Nothing was applied.</summary>
    TooManyIndexes = 1099,

    /// <summary>
    /// The command <c>loom import</c>, which copies data into a cluster, has sent a part that does not fit what the
    /// cluster holds. Nothing of that part was applied.
    /// </summary>
    ImportRefused = 1100,

    /// <summary>A class would misread or spoil the stored records of its map, as after the rename of a property.</summary>
    ShapeMismatch = 1101,

    /// <summary>The caller's share of the catalog has no room for the shape of another map.</summary>
    TooManyShapes = 1102,

    /// <summary>The map is a table of EF Core, which only its <c>DbContext</c> may change. Nothing was applied.</summary>
    TableWriteRefused = 1103,

    /// <summary>A backup has failed its test, because it holds no key. It is not damaged.</summary>
    EmptyBackup = 1150,

    /// <summary>
    /// The store is too full for new jobs, because the rest of its quota is kept for running ones. Nothing was applied.
    /// </summary>
    BacklogFull = 1151,

    /// <summary>
    /// A retry or a restart of a job would repeat a step, or go on from one that was reversed. Nothing was changed.
    /// </summary>
    RetryRefused = 1152,
}
