using Loom.Store.Model;

namespace Loom.Store.Commands;

/// <summary>What a client asks the replicated state to do. Values of the enum are in the log: never renumber.</summary>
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

    // 9 is kept for leases.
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

    /// <summary>On whose behalf; null: the cluster's own, or the embedding process's, which has every right.</summary>
    public Caller? Caller { get; init; }

    /// <summary>
    /// The agreed date at which it was proposed, in milliseconds since 1970, or 0 if its proposer knew none. Only a command
    /// that was read from the log has it (T7).
    /// </summary>
    public long Date { get; set; }
}

internal sealed record PutCommand(PutOperation Put) : Command(CommandKind.Put);

internal sealed record DeleteCommand(DeleteOperation Delete) : Command(CommandKind.Delete);

internal sealed record TransactionCommand(Transaction Transaction) : Command(CommandKind.Transaction);

/// <summary>Any command but a put, a delete or a transaction. It holds no operation on keys, and returns no pairs.</summary>
internal abstract record ControlCommand(CommandKind Kind) : Command(Kind);

internal sealed record CompactCommand(long Revision) : ControlCommand(CommandKind.Compact)
{
    /// <summary>Each replica then also removes all that is compacted from its files (S11).</summary>
    public bool Erases { get; init; }
}

/// <summary>Grants a lease, which its caller owns. The id is the proposer's choice; the time to live has its least already.</summary>
internal sealed record LeaseGrantCommand(long Id, long Seconds, LeaseTraits Traits = LeaseTraits.None)
    : ControlCommand(CommandKind.LeaseGrant);

/// <summary>Ends a lease and deletes its keys, whatever its time.</summary>
internal sealed record LeaseRevokeCommand(long Id) : ControlCommand(CommandKind.LeaseRevoke);

/// <summary>Gives leases their whole time again. One entry carries what many callers asked for. Ids ascend.</summary>
internal sealed record LeaseRenewCommand(IReadOnlyList<long> Ids) : ControlCommand(CommandKind.LeaseRenew);

/// <summary>
/// Ends those of the leases that are due in the cluster time of this entry (T5), and deletes their keys: who proposes
/// it cannot end one early.
/// Only if the leader of <paramref name="Term"/>, who proposes it, took it into the log (P4): at another one it would
/// come before the renewals that the change of leader held up.
/// With no lease at all it only marks the time in the log. Ids ascend.
/// </summary>
internal sealed record LeaseExpireCommand(long Term, IReadOnlyList<long> Ids) : ControlCommand(CommandKind.LeaseExpire);

/// <summary>Raises an alarm, or disarms it. <see cref="Alarm.IsAutomatic"/> counts only when it raises.</summary>
internal sealed record AlarmCommand(bool Raises, Alarm Alarm) : ControlCommand(CommandKind.Alarm);

/// <summary>
/// A payload that no version of Loom's encoder writes. <see cref="IsUnknownVersion"/> tells a newer writer from damage:
/// the first must stop this member (another one may understand the entry, decision 0030), the second is refused by
/// every replica alike.
/// </summary>
internal sealed class CommandFormatException(string message, bool isUnknownVersion = false, Exception? inner = null)
    : Exception(message, inner)
{
    public bool IsUnknownVersion { get; } = isUnknownVersion;
}

/// <summary>
/// Bounds that hold on decode as well as before a proposal, so that no payload makes a replica allocate more than it
/// was sent.
/// </summary>
internal static class CommandLimits
{
    /// <summary>
    /// No name of a user or role is decoded beyond this; the rule's own limit
    /// (<see cref="Model.AuthLimits.MaxNameBytes"/>) is lower.
    /// </summary>
    public const int MaxNameBytes = 4096;

    /// <summary>Leases that one entry renews or ends at most.</summary>
    public const int MaxLeases = 1024;

    /// <summary>Tokens that one entry names as used at most.</summary>
    public const int MaxTokenUses = 256;

    /// <summary>
    /// No payload is decoded beyond this; the facade's own limit (LoomOptions.MaxRequestBytes) is lower.
    /// </summary>
    public const int MaxPayloadBytes = 16 * 1024 * 1024;
}
