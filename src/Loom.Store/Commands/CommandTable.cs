using Loom.Core.Model;
using Loom.Raft.Model;
using static Loom.Store.Commands.CommandTraits;

namespace Loom.Store.Commands;

/// <summary>What holds for all commands of one kind, whatever their fields are.</summary>
[Flags]
internal enum CommandTraits
{
    None = 0,

    /// <summary>The command may store values, so a member reserves disk space before it applies one (rule S6).</summary>
    WritesRecords = 1,

    /// <summary>The command changes the result of no read, so holders of read leases need not wait for it (rule G7).</summary>
    AffectsNoRead = 2,

    /// <summary>No alarm refuses the command. <c>AlarmRule</c> gives the reasons.</summary>
    PassesAlarms = 4,

    /// <summary>The command is applied while an import from etcd has closed the store (rule I1).</summary>
    PassesImport = 8,
}

/// <summary>Describes one kind of command.</summary>
/// <param name="Label">The name by which messages and reports call it.</param>
/// <param name="Level">The feature level that the cluster must have before such a command may enter its log.</param>
/// <param name="Traits">How reads, alarms, imports and the disk treat it.</param>
internal readonly record struct CommandRow(string Label, int Level, CommandTraits Traits);

/// <summary>Has one row for each kind of command, so that no other code needs its own list of kinds.</summary>
internal static class CommandTable
{
    public static CommandRow Of(CommandKind kind) =>
        kind switch
        {
            CommandKind.Put => new("put", Level: 1, WritesRecords),
            CommandKind.Delete => new("delete", Level: 1, None),
            CommandKind.Transaction => new("transaction", Level: 1, WritesRecords),
            CommandKind.Compact => new("compaction", Level: 1, None),
            CommandKind.LeaseGrant => new("lease grant", Level: 1, AffectsNoRead),
            CommandKind.LeaseRevoke => new("lease revocation", Level: 1, None),
            CommandKind.LeaseRenew => new("lease renewal", Level: 1, AffectsNoRead | PassesAlarms),
            CommandKind.LeaseExpire => new("lease expiry", Level: 1, None),
            CommandKind.Alarm => new("alarm", Level: 1, PassesAlarms | PassesImport),
            CommandKind.AuthSwitch => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.UserAdd => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.UserDelete => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.UserPassword => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.UserRole => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.Role => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.RolePermission => new("change of users", Level: 1, PassesAlarms | PassesImport),
            CommandKind.Authenticate => new("login", Level: 1, PassesAlarms | PassesImport),
            CommandKind.TokenUse => new("token renewal", Level: 1, PassesAlarms | PassesImport),
            CommandKind.AuditNote => new("audit note", Level: 1, AffectsNoRead | PassesAlarms | PassesImport),
            CommandKind.ImportBegin => new("import", Level: 1, PassesImport),
            CommandKind.ImportRecords => new("import", Level: 1, WritesRecords | PassesImport),
            CommandKind.ImportLeases => new("import", Level: 1, PassesImport),
            CommandKind.ImportFinish => new("import", Level: 1, PassesImport),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };

    public static bool Has(this CommandKind kind, CommandTraits trait) => (Of(kind).Traits & trait) != 0;

    /// <summary>
    /// Returns the feature level that a kind needs (decision 0030). In a test that invents a newer level, a compaction
    /// stands in for a command of that level.
    /// </summary>
    public static int LevelOf(CommandKind kind) =>
        kind == CommandKind.Compact && FeatureLevel.Newest == FeatureLevel.Invented
            ? FeatureLevel.Invented
            : Of(kind).Level;

    /// <summary>Returns the feature level that a command needs, by its kind and its conditions.</summary>
    public static int LevelOf(Command command) =>
        command is TransactionCommand own && HasMatches(own.Transaction) ? FeatureLevel.Third : LevelOf(command.Kind);

    /// <summary>Returns a kind's label with its article, such as "a put". The kind may come from damaged bytes.</summary>
    public static string Describe(CommandKind kind)
    {
        string label = Enum.IsDefined(kind) ? Of(kind).Label : $"command of kind {kind}";
        return label[0] is 'a' or 'e' or 'i' or 'o' ? $"an {label}" : $"a {label}";
    }

    private static bool HasMatches(Transaction transaction)
    {
        foreach (Compare compare in transaction.Compares.Each())
        {
            if (compare.Source == RangeSource.Matches)
            {
                return true;
            }
        }

        return transaction.Success.Any(HasMatches) || transaction.Failure.Any(HasMatches);
    }

    private static bool HasMatches(Operation operation) =>
        operation is NestedOperation nested && HasMatches(nested.Transaction);
}
