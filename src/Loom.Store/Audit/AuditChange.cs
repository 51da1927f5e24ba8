using System.Globalization;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Rules;

namespace Loom.Store.Audit;

/// <summary>
/// What the audit feed records about one command, apart from its keys. It is derived only from the command and from
/// what the command changed, so every member records the same. It never includes values, password hashes or tokens.
/// </summary>
internal readonly record struct AuditChange(
    string Operation,
    AuditActor Actor,
    string User,
    (string Name, string Text)[] Details
)
{
    private const string ShapeChange = "shape-change";

    /// <summary>
    /// Returns the description of a command, or null if the command changed nothing or only kept leases or tokens
    /// alive.
    /// </summary>
    public static AuditChange? Of(Command command, WriteBatch batch)
    {
        if (command is AuditNoteCommand note)
        {
            return new AuditChange(
                note.Operation,
                note.Actor,
                note.User,
                [("member", note.Member), ("asked", note.Text)]
            );
        }

        bool changes =
            !batch.Requested.IsEmpty
            || (batch.Indexes.Catalog is not null && IndexChangeOf(command) is not null)
            || !batch.Leases.IsEmpty
            || batch.Tokens.Count > 0
            || batch.SetsImport
            || batch is not { CompactTo: null, Alarms: null, Auth: null };
        if (!changes || command is LeaseRenewCommand or TokenUseCommand)
        {
            return null;
        }

        (string operation, (string, string)[] details) = Describe(command, batch);
        string user = command.Caller?.User ?? (command as AuthenticateCommand)?.User ?? "";
        AuditActor actor =
            user.Length > 0 ? AuditActor.User
            : command.Caller is not null ? AuditActor.Anonymous
            : command is LeaseExpireCommand or AlarmCommand { Raises: true, Alarm.IsAutomatic: true }
                ? AuditActor.Cluster
            : AuditActor.Host;
        return new AuditChange(operation, actor, user, details);
    }

    /// <summary>
    /// Returns whether an operation concerns users, roles, members, settings, an import or a backup. Only root or a
    /// member can cause such a record, and retention keeps it longer than others. Logins do not count, because any user
    /// can cause them.
    /// </summary>
    public static bool IsAdministrative(string operation) =>
        operation
            is "members"
                or AuditNoteCommand.MembersRequest
                or AuditNoteCommand.SettingRequest
                or AuditNoteCommand.Backup
        || operation.StartsWith("user-", StringComparison.Ordinal)
        || operation.StartsWith("role-", StringComparison.Ordinal)
        || operation.StartsWith("import-", StringComparison.Ordinal)
        || operation.StartsWith("auth-", StringComparison.Ordinal);

    /// <summary>
    /// Returns the description of a new configuration. It lists all members and settings and not the difference,
    /// because a restarted member does not know the previous configuration.
    /// </summary>
    public static AuditChange Of(Configuration members)
    {
        IEnumerable<string> all = members.Members.Select(member =>
            $"{member.Name}@{member.Datacenter} {Lower(member.Role)} {member.Id} {string.Join(' ', member.PeerUrls)}"
        );
        (string, string)[] list = [("members", string.Join(", ", all)), .. Settings(members)];
        return new AuditChange(
            "members",
            AuditActor.Unknown,
            "",
            members.IsJoint ? [.. list, ("old_voters", string.Join(',', members.OutgoingVoters))] : list
        );
    }

    /// <summary>Returns the name of the operation if a command defines or drops indexes or changes shapes, or else null.</summary>
    private static string? IndexChangeOf(Command command) =>
        (command as TransactionCommand)?.Transaction.Success switch
        {
            [IndexOperation { Action: IndexAction.Define }, ..] => "index-define",
            [IndexOperation { Action: IndexAction.Drop }, ..] => "index-drop",
            [IndexOperation { Action: IndexAction.SetShape }, ..] => ShapeChange,
            _ => null,
        };

    private static IEnumerable<(string, string)> Settings(Configuration cluster) =>
        from setting in SharedSetting.All
        let value = cluster.Setting(setting.Name)
        where value is not null
        select (setting.Name.Replace('-', '_'), value);

    private static (string, (string, string)[]) Describe(Command command, WriteBatch batch) =>
        command switch
        {
            PutCommand => ("put", []),
            DeleteCommand => ("delete", []),
            TransactionCommand when batch.Indexes.ChangedShapes is [_, ..] shapes => (
                ShapeChange,
                [("maps", string.Join(',', shapes.Select(one => PrintableKey.Escape(one.Map))))]
            ),
            TransactionCommand { Transaction.Success: var all } when IndexChangeOf(command) is { } name => (
                name,
                [
                    (
                        "indexes",
                        string.Join(
                            ',',
                            all.Cast<IndexOperation>()
                                .Select(one => $"{PrintableKey.Escape(one.Map)}/{PrintableKey.Escape(one.Index)}")
                        )
                    ),
                ]
            ),
            TransactionCommand => ("txn", []),
            CompactCommand compact => (compact.Erases ? "erase" : "compact", [("revision", Number(compact.Revision))]),
            LeaseGrantCommand grant => ("lease-grant", [Leases(batch), ("seconds", Number(grant.Seconds))]),
            LeaseRevokeCommand => ("lease-revoke", [Leases(batch)]),
            LeaseExpireCommand => ("lease-expire", [Leases(batch)]),
            AlarmCommand { Alarm.Kind: Alarm.RestorePause } => ("resume", []),
            AlarmCommand { Alarm: var alarm, Raises: var raises } => (
                raises ? "alarm-raise" : "alarm-disarm",
                [("alarm", Lower(alarm.Kind)), ("member", alarm.MemberId.ToString())]
            ),
            AuthSwitchCommand auth => (auth.Enables ? "auth-enable" : "auth-disable", []),
            AuthenticateCommand => ("login", []),
            ImportBegin begin => (
                "import-begin",
                [("source", begin.Source.ToString("x", CultureInfo.InvariantCulture))]
            ),
            ImportRecords => ("import", []),
            ImportLeases leases => ("import", [("leases", Number(leases.Leases.Count))]),
            ImportFinish => ("import-finish", []),
            UserAddCommand add => ("user-add", [("user", add.Name)]),
            UserDeleteCommand delete => ("user-delete", [("user", delete.Name)]),
            UserPasswordCommand password => ("user-password", [("user", password.Name)]),
            UserRoleCommand role => (
                role.Grants ? "user-grant-role" : "user-revoke-role",
                [("user", role.User), ("role", role.Role)]
            ),
            RoleCommand role => (role.Adds ? "role-add" : "role-delete", [("role", role.Name)]),
            RolePermissionCommand { Grants: true, Permission: var permission } grant => (
                "role-grant-permission",
                [("role", grant.Role), ("permission", Lower(permission.Kind)), .. Range(permission.Range)]
            ),
            RolePermissionCommand revoke => (
                "role-revoke-permission",
                [("role", revoke.Role), .. Range(revoke.Permission.Range)]
            ),
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    /// <summary>
    /// Returns the detail that lists the changed leases. The ids are in hexadecimal, as etcdctl prints them.
    /// </summary>
    private static (string, string) Leases(WriteBatch batch) =>
        (
            "lease",
            string.Join(
                ',',
                batch.Leases.ToArray().Select(one => one.Lease.Id.ToString("x", CultureInfo.InvariantCulture))
            )
        );

    private static (string, string)[] Range(KeyRange range) =>
        range.IsSingle
            ? [("key", PrintableKey.Escape(range.Start))]
            : [("key", PrintableKey.Escape(range.Start)), ("end", PrintableKey.Escape(range.End))];

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Lower(Enum value) => value.ToString().ToLowerInvariant();
}
