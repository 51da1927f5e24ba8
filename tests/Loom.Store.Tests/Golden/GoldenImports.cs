using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.State;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>The scripts of the golden logs for the edges of an import. They also fill the tables of users and leases, which takes few entries that way.</summary>
internal static class GoldenImports
{
    private const long Run = 7;

    public static IEnumerable<(string Name, Action<GoldenLog> Script)> Scripts =>
        [
            ("import-refusals", Refusals),
            ("import-limits", UsersAtLimits),
            ("import-leases", LeasesAtLimits),
            ("import-users", JoinedUsers),
        ];

    private static void Refusals(GoldenLog log)
    {
        log.TimePerEntry = 1_000_000_007;
        // A store with a lease or a shape is not empty.
        log.Add(new LeaseGrantCommand(1, 60));
        log.Add(new ImportBegin(Run, 70));
        log.Add(new LeaseRevokeCommand(1));
        log.Add(new TransactionCommand(StoredShape.Replace(new("m"), default, Utf8("shape"))));
        log.Add(new ImportBegin(Run, 70));
        log.Add(new TransactionCommand(StoredShape.Replace(new("m"), Utf8("shape"), default)));
        log.Add(new ImportBegin(Run - 1, 70));

        ImportedRecord first = new(2, 0, Utf8("a"), Utf8("1"), Create: 2, Version: 1);
        ImportedRecord gone = new(2, 0, Utf8("a"));
        ImportedRecord[] malformed =
        [
            first with
            {
                Main = 1,
                Create = 1,
            },
            first with
            {
                Main = 3,
                Sub = -1,
            },
            first with
            {
                Sub = (1 << 30) - 1,
            },
            first with
            {
                Key = default,
            },
            first with
            {
                Key = new byte[OperationLimits.MaxKeyBytes + 1],
            },
            first with
            {
                Version = -1,
            },
            first with
            {
                Create = 0,
            },
            first with
            {
                Create = 3,
            },
            gone with
            {
                Lease = 1,
            },
        ];
        Array.ForEach(malformed, record => log.Add(new ImportRecords(Run - 1, 5, [record])));
        log.Add(new ImportRecords(Run - 1, (long.MaxValue / 2) + 1, []));
        log.Add(new ImportRecords(Run - 1, 3, [first with { Sub = 4, Create = 1, Lease = 9 }]));

        // A later run goes on in the same revision.
        log.Add(new ImportBegin(Run, 70));
        log.Add(new ImportRecords(Run, 3, [first with { Sub = 4 }, first with { Sub = 5, Key = Utf8("b") }]));
        log.Add(new ImportRecords(Run, 3, [first with { Main = 3 }, first with { Sub = 9 }]));
        log.Add(new ImportRecords(Run, 4, []));
        ImportedRecord second = new(5, 0, Utf8("a"), Utf8("2"), Create: 1, Version: 2);
        ImportedRecord[] steps =
        [
            second with
            {
                Version = 3,
            },
            second with
            {
                Create = 2,
            },
            second with
            {
                Sub = 1,
            },
            second with
            {
                Key = Utf8("new"),
                Version = 1,
            },
            gone with
            {
                Main = 5,
                Key = Utf8("none"),
            },
            second,
            gone with
            {
                Main = 5,
                Sub = 1,
                Key = Utf8("b"),
            },
        ];
        Array.ForEach(steps, record => log.Add(new ImportRecords(Run, 0, [record])));
        log.Add(new ImportRecords(Run, 0, []));
        foreach (
            ImportedLease lease in (ImportedLease[])[new(0, 1), new(8, 0), new(8, Lease.MaxSeconds + 1), new(8, 1)]
        )
        {
            log.Add(new ImportLeases(Run, [lease]));
        }

        log.Add(new AlarmCommand(true, new Alarm(AlarmKind.NoSpace, new MemberId(1))));
        log.Add(new ImportRecords(Run, 0, []));
        log.Add(new ImportRecords(Run, 0, [second]));
        AuthState noRoot = new(true, 5, 5, [new("root", default, false, 2, [])], []);
        log.Add(new ImportFinish(Run, log.Revision, Utf8("no users")));
        log.Add(new ImportFinish(Run, log.Revision, noRoot.Encode()));
        log.Add(new ImportFinish(Run, log.Revision, noRoot.With(noRoot.Users[0] with { Roles = ["root"] }).Encode()));
    }

    private static void LeasesAtLimits(GoldenLog log)
    {
        log.TimePerEntry = 1_000_000_007;
        const int Free = 3;
        ImportedRecord leased = new(2, 0, Utf8("a"), default, Create: 2, Version: 1, Lease: -1);
        log.Add(new ImportBegin(Run, 70));

        // A lease that the history names lasts only as long as its keys.
        log.Add(new ImportRecords(Run, 0, [leased]));
        log.Add(new ImportRecords(Run, 0, [leased with { Main = 3, Version = 2, Lease = -2 }]));
        log.Add(new ImportRecords(Run, 0, [leased with { Main = 4, Version = 3, Lease = 0 }]));
        foreach (int[] ids in Enumerable.Range(1, LeaseTable.MaxLeases - Free).Chunk(ImportStepCodec.MaxItems))
        {
            log.Add(new ImportLeases(Run, [.. ids.Select(id => new ImportedLease(id, 60))]));
        }

        ImportedRecord[] more =
        [
            .. Enumerable
                .Range(0, Free + 1)
                .Select(i => new ImportedRecord(5, i, Utf8($"b{i}"), default, 5, 1, -1 - i)),
        ];
        log.Add(new ImportLeases(Run, [.. more.Select(one => new ImportedLease(one.Lease, 60))]));
        log.Add(new ImportRecords(Run, 0, more));
        log.Add(new ImportRecords(Run, 0, [.. more[..Free], more[Free] with { Lease = 1 }]));
        log.Add(new ImportLeases(Run, [.. more[..Free].Select(one => new ImportedLease(one.Lease, 60))]));
        log.Add(new ImportFinish(Run, log.Revision, default));
        Array.ForEach(more[..Free], one => log.Add(new LeaseRevokeCommand(one.Lease)));

        // A user must have fewer leases than are free. Only locks and workers get one from the reserve.
        foreach (string user in (string[])["ann", "ann", "ann", "", "bob"])
        {
            foreach (LeaseTraits traits in Enum.GetValues<LeaseTraits>())
            {
                log.Add(new LeaseGrantCommand(-10 - log.Entries.Count, 60, traits) { Caller = new(user, user.Length) });
            }
        }
    }

    private static void JoinedUsers(GoldenLog log)
    {
        AuthUser root = new("root", Utf8("theirs"), true, 2, ["root"]);
        Permission[] large =
        [
            .. Enumerable
                .Range(0, 139)
                .Select(i => new Permission(PermissionKind.Read, KeyRange.Single($"{i:d3}".PadRight(60_000)))),
        ];
        log.Add(new UserAddCommand("root", Utf8("ours"), true));
        log.Add(new UserRoleCommand(true, "root", "root"));

        log.Add(new UserAddCommand("Ann", Utf8("ours"), true));
        log.Add(new UserAddCommand("ann", Utf8("ours"), true));
        log.Add(new RoleCommand(true, "both"));
        log.Add(new RoleCommand(true, "ours"));

        // An import can follow another while no key is written.
        Import(new(false, 9, 0, [root], [new("both", large[..1])]));
        log.Add(new AuthSwitchCommand(true));
        long beforeSwitch = log.AuthRevision;
        Import(new(false, 3, 0, [root with { Name = "ann" }, root with { PasswordHash = Utf8("other") }], []));
        Import(new(true, 3, 2, [root with { PasswordHash = Utf8("third") }], [new("large", large)]));

        // A token ends when authentication is disabled, and does not come back.
        foreach (bool enables in (bool[])[false, true])
        {
            log.Add(new AuthSwitchCommand(enables));
            foreach (long revision in (long[])[beforeSwitch, log.AuthRevision - 1, log.AuthRevision])
            {
                byte[] digest = [.. new byte[31], (byte)log.Entries.Count];
                log.Add(new TokenUseCommand([new(digest, new("root", revision, 1))]));
            }
        }

        log.AddEdge(OperationLimits.MaxKeyBytes, length => new RolePermissionCommand(
            true,
            "large",
            new(PermissionKind.Read, KeyRange.Single(new string('z', length)))
        ));

        void Import(AuthState users)
        {
            log.Add(new ImportBegin(Run, 70));
            log.Add(new ImportFinish(Run, 1, users.Encode()));
        }
    }

    private static void UsersAtLimits(GoldenLog log)
    {
        string[] names = [.. Enumerable.Range(0, AuthLimits.MaxUsers).Select(i => $"{i:d4}")];
        Permission[] permissions =
        [
            .. names
                .Take(AuthLimits.MaxPermissions - 1)
                .Select(key => new Permission(PermissionKind.Read, KeyRange.Single(key))),
        ];
        AuthUser[] users = [.. names.Select(name => new AuthUser(name, default, false, 1, []))];
        AuthRole[] roles = [.. names.Select(name => new AuthRole(name, []))];
        users[0] = users[0] with { Roles = names[..(AuthLimits.MaxRolesOfUser - 1)] };
        roles[0] = roles[0] with { Permissions = permissions };
        ImportFinish finish = new(Run, 1, new AuthState(false, 3, 0, users, roles).Encode());

        log.Add(new UserAddCommand("own", default, false));
        log.Add(new RoleCommand(true, names[1]));
        log.Add(new ImportBegin(Run, 70));
        log.Add(finish);
        log.Add(new UserDeleteCommand("own"));
        log.Add(finish);
        log.Add(new UserAddCommand("more", default, false));
        log.Add(new RoleCommand(true, "more"));
        foreach (string name in names[^2..])
        {
            log.Add(new UserRoleCommand(true, names[0], name));
            log.Add(new RolePermissionCommand(true, names[0], new(PermissionKind.Read, KeyRange.Single(name))));
        }

        for (ulong member = 1; member <= AlarmTable.MaxAlarms + 1; member++)
        {
            log.Add(new AlarmCommand(true, new Alarm(AlarmKind.LowDisk, new MemberId(member))));
        }
    }
}
