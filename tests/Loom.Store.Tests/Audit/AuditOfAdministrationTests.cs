using Loom.Store.Tests.Events;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Audit;

/// <summary>The feed says who took a backup and who changed the members, and no writer of keys pushes such records out.</summary>
internal sealed class AuditOfAdministrationTests : AuditFixture
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_backup_and_a_change_of_members_name_their_user()
    {
        await using LoomStore store = await OpenAsync();
        await Users.EnableAsync(store);
        ILoomReplica root = store.As(LoomIdentity.FromUser("root"));
        AssertRefused(
            async () => await store.As(LoomIdentity.FromUser("ann")).Maintenance.OpenBackupAsync(),
            LoomErrorCode.PermissionDenied
        );

        await (await root.Maintenance.OpenBackupAsync()).DisposeAsync();
        MemberId stranger = new(0xAB);
        Assert.That(async () => await root.Cluster.RemoveMemberAsync(stranger), Throws.InstanceOf<LoomException>());

        Assert.That(await LinesAsync(store, new() { User = "ann" }), Is.Empty);
        Assert.That(
            (await LinesAsync(store, new() { User = "root" })).Distinct(),
            Is.EqualTo(
                (string[])
                    [
                        "root backup member=default asked=revision 1",
                        $"root members-request member=default asked=remove {stranger}",
                    ]
            )
        );
    }

    [Test]
    public async Task Only_root_changes_a_setting_and_the_feed_has_the_request_and_the_result()
    {
        await using LoomStore store = await OpenAsync();
        await Users.EnableAsync(store);
        AssertRefused(
            async () => await store.As(LoomIdentity.FromUser("ann")).Cluster.ChangeSettingAsync("quota", "1GiB"),
            LoomErrorCode.PermissionDenied
        );
        await store.As(LoomIdentity.FromUser("root")).Cluster.ChangeSettingAsync("quota", "8GiB");

        // On a busy machine, the request may be recorded late, and twice.
        List<AuditRecord> feed = await Wait.UntilAsync(
            () => ReadAllAsync(store),
            records => records.Exists(record => record.Operation == "setting-request")
        );
        Assert.That(
            feed.Where(record => record.Operation == "setting-request").Select(Line),
            Is.All.EqualTo("root setting-request member=default asked=quota=8GiB")
        );
        Assert.That(feed.Last(record => record.Operation == "members").Details["quota"], Is.EqualTo("8GiB"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_flood_of_puts_leaves_the_records_of_users_and_roles()
    {
        string[] expected =
        [
            "Host role-add role=first",
            "gap reason=retention",
            "Host role-add role=second",
            "gap reason=retention",
            "Host role-add role=third",
            "gap reason=retention",
        ];
        await using (LoomStore store = await OpenAsync(retention: 1 << 20))
        {
            await store.Auth.AddRoleAsync("first");
            await FloodAsync(store);
            await store.Auth.AddRoleAsync("second");
        }

        // A member that has restarted does not know which of its files hold such records.
        await using LoomStore again = await OpenAsync(retention: 1 << 20);
        await using IAsyncEnumerator<AuditRecord> slow = again
            .Diagnostics.ReadAuditAsync(new() { Follow = true })
            .GetAsyncEnumerator();
        while (await NextLineAsync(slow) != expected[0]) { }

        await FloodAsync(again);
        await again.Auth.AddRoleAsync("third");
        await FloodAsync(again);

        Assert.That(Outline(await LinesAsync(again)).SkipWhile(line => line != expected[0]), Is.EqualTo(expected));
        List<string> overtaken = [expected[0]];
        while (overtaken[^1] != expected[4])
        {
            overtaken.Add(await NextLineAsync(slow).WaitAsync(TimeSpan.FromMinutes(1)));
        }

        Assert.That(Outline(overtaken), Is.EqualTo(expected[..5]));
        Assert.That(
            new DirectoryInfo(Folder).GetFiles("*", SearchOption.AllDirectories).Sum(file => file.Length),
            Is.AtMost(1 << 20)
        );
    }

    private static Task FloodAsync(ILoomReplica store) =>
        PutAsync(store, [.. Enumerable.Range(0, 40).Select(i => i + new string('k', 40_000))]);

    /// <summary>Without puts, and with one line for gaps in a row.</summary>
    private static string[] Outline(IEnumerable<string> lines)
    {
        string[] rest = [.. lines.Where(line => !line.StartsWith("Host put", StringComparison.Ordinal))];
        return [.. rest.Where((line, i) => i == 0 || line != rest[i - 1])];
    }
}
