using System.IO.Compression;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>The application whose files each release leaves behind, and that each later build must continue.</summary>
internal static class GoldenShop
{
    private const string Password = "only for tests";

    public static LoomOptions OptionsIn(string root, string data = "data") =>
        new()
        {
            DataDirectory = Path.Combine(root, data),
            BackupDirectory = Path.Combine(root, "archive"),
            BackupKeyFile = Path.Combine(root, "key"),
        };

    /// <summary>Writes a data directory, its encrypted archive and a single backup into one zip file.</summary>
    public static async Task WriteAsync(string zip)
    {
        using ClusterLayout place = ClusterLayout.OfVoters(1);
        string root = Directory.CreateDirectory(place.DirectoryOf("live")).FullName;
        _ = LoomBackupKeys.Create(OptionsIn(root).BackupKeyFile);
        await using (LoomStore first = await LoomStore.OpenAsync(OptionsIn(root)))
        {
            await FillAsync(first);
        }

        await using LoomStore store = await LoomStore.OpenAsync(OptionsIn(root));
        await WithWorkerAsync(store, async orders =>
        {
            foreach (string id in (string[])["waits", "is-cancelled", "has-signal"])
            {
                await orders.StartAsync(id);
                await orders.UntilSuspendedAsync(id);
            }
        });
        await new OrderWorkflows(store).ApproveAsync("has-signal");
        await new OrderWorkflows(store).StartAsync("is-new");

        DateTimeOffset written = DateTimeOffset.UtcNow;
        await using Stream backup = await store.Maintenance.OpenBackupAsync();
        await LoomBackup.SaveAsync(
            backup,
            Path.Combine(root, "single.backup"),
            new() { EncryptionKeys = LoomBackupKeys.Load(OptionsIn(root).BackupKeyFile) }
        );
        await Wait.UntilAsync(() => store.Replica.Archive is { From: not null } archive && archive.Until > written);

        // A copy of the open store is what a crash leaves: a checkpoint, and entries after it that a start must replay.
        Assert.That(store.Status.Raft.CheckpointIndex, Is.InRange(1, store.Status.Raft.AppliedIndex - 10));
        Interop.Run("cp", ["-a", root, place.DirectoryOf("copy")]);
        await ZipFile.CreateFromDirectoryAsync(
            place.DirectoryOf("copy"),
            zip,
            CompressionLevel.SmallestSize,
            includeBaseDirectory: false
        );
    }

    /// <summary>Checks all that was stored, changes it, and runs the workflows to their ends.</summary>
    public static async Task ContinueAsync(LoomStore store)
    {
        LoomMap<long, Customer> customers = MapOf(store);
        Assert.That(await customers.ToListAsync(), Is.EqualTo(Enumerable.Range(2, 19).Select(CustomerOf)));
        await Assert.ThatAsync(
            () => customers.InsertAsync(99, CustomerOf(2)),
            Throws.InstanceOf<UniqueViolationException>()
        );
        await customers.PutAsync(2, CustomerOf(2) with { City = "city 0" });
        Assert.That(
            await customers.Where(customer => customer.City == "city 0").KeysThroughAsync("city"),
            Is.EqualTo([2, 5, 10, 15, 20])
        );

        Assert.That(await store.IncrementAsync("visits"), Is.EqualTo(42));
        Assert.That(await store.NextIdAsync("invoices"), Is.GreaterThan(await store.GetAsync<long>("last-invoice")));
        Assert.That((await store.Auth.GetUserRolesAsync("ann")).Names, Is.EqualTo(["clerk"]));
        Assert.That((await store.Jobs("reports").ListSchedulesAsync()).Single().Name, Is.EqualTo("yearly"));

        Assert.That(await store.GetAsync<string>("leased"), Is.EqualTo("held"));
        await store.Leases.RevokeAsync(new LeaseId(7));
        Assert.That(await store.GetAsync<string>("leased"), Is.Null);

        await WithWorkerAsync(store, async orders =>
        {
            await orders.ApproveAsync("waits");
            await orders.ApproveAsync("is-new");
            await orders.CancelAsync("is-cancelled");
            await orders.VerifyAsync("waits");
            await orders.VerifyAsync("is-new");
            await orders.VerifyAsync("has-signal");
            await orders.VerifyAsync("is-cancelled", wasApproved: false);
        });
    }

    private static async Task FillAsync(LoomStore store)
    {
        LoomMap<long, Customer> customers = MapOf(store);
        for (int id = 1; id <= 20; id++)
        {
            await customers.InsertAsync(id, CustomerOf(id));
        }

        await store.Maintenance.CompactAsync(await store.ReadBarrierAsync());
        await customers.DeleteAsync(1);
        await store.IncrementAsync("visits", 41);
        await store.PutAsync("last-invoice", await store.NextIdAsync("invoices"));
        await store.Leases.GrantAsync(TimeSpan.FromDays(1), new LeaseId(7));
        await store.PutAsync("leased", "held", new LeaseId(7));

        // Without a renewal, the lease would end by the date, and later builds open these files after that.
        await store.Leases.KeepAliveAsync(new LeaseId(7));
        await store.Auth.AddUserAsync("ann", Password);
        await store.Auth.AddRoleAsync("clerk");
        await store.Auth.GrantRoleAsync("ann", "clerk");
        await store.Jobs("reports").ScheduleAsync("yearly", "0 0 1 1 *", CustomerOf(0));
    }

    private static async Task WithWorkerAsync(LoomStore store, Func<OrderWorkflows, Task> use)
    {
        OrderWorkflows orders = new(store);
        using CancellationTokenSource stop = new();
        Task worker = orders.RunWorkerAsync(stop.Token);
        await use(orders);
        await stop.CancelAsync();
        await worker;
    }

    private static LoomMap<long, Customer> MapOf(LoomStore store)
    {
        LoomMap<long, Customer> customers = store.Map<long, Customer>("customers");
        customers.AddIndex("email", customer => customer.Email, unique: true);
        customers.AddIndex("city", customer => customer.City);
        return customers;
    }

    private static Customer CustomerOf(int id) =>
        new(
            $"{id}@example.com",
            $"city {id % 5}",
            id * 1.25m,
            DateTimeOffset.UnixEpoch.AddDays(id),
            (DayOfWeek)(id % 7)
        );

    private sealed record Customer(
        string Email,
        string City,
        decimal Balance,
        DateTimeOffset Since,
        DayOfWeek Delivery
    );
}
