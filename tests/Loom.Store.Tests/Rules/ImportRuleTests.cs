using Loom.Store.Commands;
using Loom.Store.State;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>Goal: no client sees or changes a part of an import (I1), and only a consistent history gets in (I2).</summary>
internal sealed class ImportRuleTests
{
    private static readonly byte[] A = "a"u8.ToArray();
    private static readonly ImportedRecord First = new(2, 0, A, A, Create: 2, Version: 1);

    private LoomStore store = null!;
    private ImmediateNode node = null!;

    [SetUp]
    public void Open() => store = ImmediateNode.OpenStore(out node, new LoomOptions { PasswordCost = 4 });

    [TearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        await node.DisposeAsync();
    }

    [Test]
    public async Task No_key_is_served_or_written_until_the_last_step()
    {
        await using IAsyncEnumerator<WatchBatch> earlier = store
            .WatchAsync(new WatchQuery(KeyRange.All))
            .GetAsyncEnumerator();
        Task<bool> waiting = earlier.MoveNextAsync().AsTask();
        await ApplyAsync(new ImportBegin(1, 1), new ImportRecords(1, -1, [First with { Lease = 5 }]));
        Func<Task>[] calls =
        [
            () => waiting,
            () => store.GetAsync(A).AsTask(),
            () => Task.FromResult(store.Range(new RangeQuery(KeyRange.All))),
            () => store.PutAsync(A, A),
            () => store.DeleteAsync(KeyRange.Single(A)),
            () => Task.FromResult(store.WatchAsync(new WatchQuery(KeyRange.All))),
            () => store.Leases.RevokeAsync(new LeaseId(5)),
            () => store.Maintenance.CompactAsync(new Revision(2)),
            () => store.Maintenance.OpenBackupAsync(),
        ];
        foreach (Func<Task> call in calls)
        {
            Assert.That(
                await Assert.CatchAsync<LoomException>(() => call()),
                ErrorCode.Is(LoomErrorCode.NotInitialized).And.Message.Contains("import")
            );
        }

        // From a member that has not heard of the import yet.
        Assert.That(await CodeAsync(new PutCommand(new(A, A))), Is.EqualTo(LoomErrorCode.NotInitialized));
        Assert.That(store.Status.Warnings, Has.One.Contains("An import"));

        await ApplyAsync(new ImportFinish(1, 2, default));
        Assert.That(store.Get(A)?.Lease.Number, Is.EqualTo(5));
        Assert.That((await store.PutAsync(A, A)).Number, Is.EqualTo(3));
    }

    [Test]
    public async Task A_store_with_data_or_with_another_source_is_not_taken()
    {
        await ApplyAsync(new LeaseGrantCommand(1, 60));
        Assert.That(await CodeAsync(new ImportBegin(1, 1)), Is.EqualTo(LoomErrorCode.ImportRefused));
        await ApplyAsync(new LeaseRevokeCommand(1), new ImportBegin(1, 1), new ImportRecords(1, -1, [First]));
        Assert.That(await CodeAsync(new ImportBegin(2, 2)), Is.EqualTo(LoomErrorCode.ImportRefused));
        await ApplyAsync(new ImportFinish(1, 2, default));
        Assert.That(await CodeAsync(new ImportBegin(1, 1)), Is.EqualTo(LoomErrorCode.ImportRefused));
    }

    [Test]
    public async Task Only_the_newest_run_finishes_and_only_at_the_source_s_revision()
    {
        await ApplyAsync(new ImportBegin(1, 1), new ImportRecords(1, -1, [First]), new ImportBegin(2, 1));
        Assert.That(await CodeAsync(new ImportFinish(1, 2, default)), Is.EqualTo(LoomErrorCode.ImportRefused));
        Assert.That(await CodeAsync(new ImportFinish(2, 3, default)), Is.EqualTo(LoomErrorCode.ImportRefused));
        Assert.That(await CodeAsync(new ImportFinish(2, 2, A)), Is.EqualTo(LoomErrorCode.ImportRefused));
        await ApplyAsync(new ImportFinish(2, 2, default));
    }

    [TestCase(4, 0, "a", 2, 2, TestName = "A revision is missing")]
    [TestCase(2, 2, "b", 2, 1, TestName = "A record of a revision is missing")]
    [TestCase(3, 0, "a", 2, 3, TestName = "A version is missing")]
    [TestCase(3, 0, "a", 3, 1, TestName = "A live key is created again")]
    [TestCase(3, 0, "b", 0, 0, TestName = "A key that is not live is deleted")]
    [TestCase(3, 0, "", 3, 1, TestName = "The key is empty")]
    public async Task A_record_that_does_not_follow_is_refused(
        long main,
        int sub,
        string key,
        long create,
        long version
    )
    {
        await ApplyAsync(new ImportBegin(1, 1));
        ImportedRecord wrong = new(main, sub, System.Text.Encoding.UTF8.GetBytes(key), default, create, version);
        Assert.That(await CodeAsync(new ImportRecords(1, -1, [First, wrong])), Is.EqualTo(LoomErrorCode.ImportRefused));
        Assert.That(store.Status.Revision.Number, Is.EqualTo(1));
    }

    [Test]
    public async Task Only_root_imports_and_the_import_never_disables_authentication()
    {
        AuthState imported = AuthState
            .Initial.With(new AuthUser("root", A, true, 1, []))
            .With(new AuthUser("bob", A, true, 1, []));
        await ApplyAsync(
            new UserAddCommand("root", default, false),
            new UserRoleCommand(true, "root", "root"),
            new UserAddCommand("ann", default, false),
            new AuthSwitchCommand(true)
        );
        LoomImport ann = store.As(LoomIdentity.FromUser("ann")).Import();
        byte[] begin = CommandWriter.Encode(new ImportBegin(1, 1));
        LoomException? refusal = await Assert.CatchAsync<LoomException>(() => ann.ApplyAsync(begin, default).AsTask());
        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.PermissionDenied));

        await ApplyAsync(new ImportBegin(1, 1));
        byte[] finish = CommandWriter.Encode(new ImportFinish(1, 1, imported.Encode()));
        refusal = await Assert.CatchAsync<LoomException>(() => ann.ApplyAsync(finish, default).AsTask());
        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.PermissionDenied));

        await store.As(LoomIdentity.FromUser("root")).Import().ApplyAsync(finish, default);
        AuthState joined = store.Replica.Machine.Current.Auth.State;
        Assert.That(joined.Users.Select(user => user.Name), Is.EqualTo(["ann", "bob", "root"]));
        Assert.That(joined.IsEnabled && joined.FindUser("root")!.IsRoot);
    }

    private async Task<LoomErrorCode> CodeAsync(Command command) =>
        (LoomErrorCode)(await node.ProposeAsync(CommandWriter.Encode(command))).Outcome.Code;

    private async Task ApplyAsync(params Command[] commands)
    {
        foreach (Command command in commands)
        {
            Assert.That((int)await CodeAsync(command), Is.Zero, command.ToString());
        }
    }
}
