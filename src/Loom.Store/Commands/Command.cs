using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Model;

namespace Loom.Store.Commands;

/// <summary>The kinds of commands. These numbers are stored in the log, so never change them.</summary>
internal enum CommandKind : byte
{
    Put = 1,
    Delete = 2,
    Transaction = 3,
    Compact = 4,
    LeaseGrant = 5,
    LeaseRevoke = 6,
    LeaseRenew = 7,
    LeaseExpire = 8,

    // 9 is reserved for leases.
    Alarm = 10,

    AuthSwitch = 11,
    UserAdd = 12,
    UserDelete = 13,
    UserPassword = 14,
    UserRole = 15,
    Role = 16,
    RolePermission = 17,
    Authenticate = 18,

    TokenUse = 19,

    AuditNote = 22,

    ImportBegin = 23,
    ImportRecords = 24,
    ImportLeases = 25,
    ImportFinish = 26,
}

/// <summary>One write, as the log carries it.</summary>
internal abstract record Command(CommandKind Kind)
{
    public CommandKind Kind { get; } = Kind;

    /// <summary>
    /// The user on whose behalf the command is proposed. It is null for the cluster itself and for the embedding
    /// process, which have every right.
    /// </summary>
    public Caller? Caller { get; init; }

    /// <summary>
    /// The agreed date at which the command was proposed, in milliseconds since 1970, or 0 if its proposer knew none.
    /// It is set only on a command that was read from the log (rule T7).
    /// </summary>
    public long Date { get; set; }

    /// <summary>
    /// How often the command has been given the full <see cref="WorkBudget"/>, or 0 in its first try. Only the
    /// proposer knows it.
    /// </summary>
    public int LargeTries { get; init; }

    /// <summary>What the command may cost when it is applied. It is set when the command is read from the log.</summary>
    public WorkBudget Budget { get; set; } = WorkBudget.Default;

    /// <summary>
    /// The cluster's feature level as the proposer knew it. The command is applied by the rules of that level, on each
    /// member and in each replay (rule T4). It is set when the command is read from the log.
    /// </summary>
    public int Level { get; set; } = FeatureLevel.First;
}

internal sealed record PutCommand(PutOperation Put) : Command(CommandKind.Put);

internal sealed record DeleteCommand(DeleteOperation Delete) : Command(CommandKind.Delete);

internal sealed record TransactionCommand(Transaction Transaction) : Command(CommandKind.Transaction);

/// <summary>
/// Any command but a put, a delete or a transaction. It holds no operation on keys, and returns no pairs.
/// </summary>
internal abstract record ControlCommand(CommandKind Kind) : Command(Kind);

internal sealed record CompactCommand(long Revision) : ControlCommand(CommandKind.Compact)
{
    /// <summary>True if each replica must also erase all compacted data from its files (rule S11).</summary>
    public bool Erases { get; init; }
}

/// <summary>
/// Grants a lease, which the command's caller then owns. The proposer has chosen the id, and has already raised the TTL
/// to the minimum.
/// </summary>
internal sealed record LeaseGrantCommand(long Id, long Seconds, LeaseTraits Traits = LeaseTraits.None)
    : ControlCommand(CommandKind.LeaseGrant)
{
    /// <summary>
    /// The agreed date at which the lease ends unless it is renewed, in milliseconds since 1970, or 0 for none (rule T9).
    /// It needs feature level 2.
    /// </summary>
    public long Deadline { get; init; }
}

/// <summary>Ends a lease and deletes its keys, however much time it has left.</summary>
internal sealed record LeaseRevokeCommand(long Id) : ControlCommand(CommandKind.LeaseRevoke);

/// <summary>Restarts the TTL of leases. One command carries many renewals, in ascending order of their ids.</summary>
internal sealed record LeaseRenewCommand(IReadOnlyList<long> Ids) : ControlCommand(CommandKind.LeaseRenew)
{
    /// <summary>
    /// For each lease, the silence after which its holder gives it up, so that the leader may end it (rule T8). A
    /// negative value withdraws that timeout, and 0 leaves it as it is. An empty list stands for all zeros.
    /// </summary>
    public IReadOnlyList<long> SilenceMilliseconds { get; init; } = [];
}

/// <summary>
/// Ends those of the named leases that are due at the cluster time of this entry, and deletes their keys (rule T5). So
/// the proposer cannot end a lease early, except by <see cref="SilentExpiries"/>. The ids ascend, and a command without
/// ids only records the cluster time in the log.
/// </summary>
/// <remarks>
/// The leader proposes it, and it takes effect only if it was appended in that leader's <paramref name="Term"/>
/// (rule P4). At a later leader it would overtake the renewals that the election has held up.
/// </remarks>
internal sealed record LeaseExpireCommand(long Term, IReadOnlyList<long> Ids) : ControlCommand(CommandKind.LeaseExpire)
{
    /// <summary>
    /// Empty, unless the holders of these leases have fallen silent (rule T8), or their deadlines have passed (rule T9).
    /// It then has, for each lease, the expiry that the leader has last seen. A lease that still has this expiry was not renewed since, and ends at once.
    /// </summary>
    public IReadOnlyList<long> SilentExpiries { get; init; } = [];
}

/// <summary>Raises or disarms an alarm. <see cref="Alarm.IsAutomatic"/> matters only when it is raised.</summary>
internal sealed record AlarmCommand(bool Raises, Alarm Alarm) : ControlCommand(CommandKind.Alarm);

/// <summary>
/// Limits that are checked when a command is decoded, as well as before it is proposed. So no payload can make a
/// replica allocate more than it was sent.
/// </summary>
internal static class CommandLimits
{
    /// <summary>
    /// The max length of a name of a user or role that is decoded. The limit that the rules enforce,
    /// <see cref="AuthLimits.MaxNameBytes"/>, is lower.
    /// </summary>
    public const int MaxNameBytes = 4096;

    /// <summary>The max number of leases that one entry renews or ends.</summary>
    public const int MaxLeases = 1024;

    /// <summary>The max number of tokens that one entry names as used.</summary>
    public const int MaxTokenUses = 256;

    /// <summary>
    /// The max size of a payload that is decoded. The limit for callers, <c>LoomOptions.MaxRequestBytes</c>, is lower.
    /// </summary>
    public const int MaxPayloadBytes = 16 * 1024 * 1024;
}
