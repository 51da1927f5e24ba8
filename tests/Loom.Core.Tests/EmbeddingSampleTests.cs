using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Core.Tests;

/// <summary>
/// The samples of docs/embed, compiled and run; a page must hold the very lines between the marks.
/// </summary>
[OnEachStore]
internal sealed class EmbeddingSampleTests
{
    [Test]
    public async Task The_first_transaction_takes_the_key_and_the_second_reads_its_owner()
    {
        ILoomStore store = SuiteStore.Open();

        Assert.That((await TakeAsync()).Succeeded, Is.True);
        TransactionResult second = await TakeAsync();
        Assert.That(second.Succeeded, Is.False);
        Assert.That(((RangeResult)second.Results[0]).KeyValues[0].Value.ToArray(), Is.EqualTo("east"u8.ToArray()));

        async Task<TransactionResult> TakeAsync()
        {
            // sample: conditions
            // using Loom.LowLevel;
            TransactionResult result = await store.TransactAsync(transaction =>
                transaction.When(Conditions.Missing("owner")).Put("owner", "east").Otherwise().AddRead("owner")
            );
            // end
            return result;
        }
    }

    [Test]
    public async Task The_calls_at_a_glance()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: everyday
        await store.PutAsync("session/7", "ann", TimeSpan.FromMinutes(20)); // expires by itself
        string? user = await store.GetAsync<string>("session/7");
        long visits = await store.IncrementAsync("visits");

        LoomMap<int, Item> items = store.Map<int, Item>("items"); // like a table
        items.AddIndex("name", item => item.Name, unique: true);
        await items.InsertAsync(1, new Item("pear", Count: 3));
        await items.UpdateAsync(1, item => item! with { Count = item.Count + 1 });
        Item? pear = await items.FirstOrDefaultAsync(item => item.Name == "pear");
        Page<Item> page = await items.Where(item => item.Count > 0).OrderBy(item => item.Name).ToPageAsync(20);
        await store.CommitAsync(async t => t.Put(items, 2, (await t.GetAsync(items, 1))! with { Name = "plum" }));

        JobQueue mail = store.Jobs("mail"); // using Loom.Jobs;
        await mail.EnqueueAsync(new Mail("ann"), new JobOptions { Id = "ann/1", Delay = TimeSpan.FromHours(1) });
        await mail.ScheduleAsync("digest", "0 3 * * *", new Mail("all")); // a recurring job

        await using LockHandle held = await store.LockAsync("billing", TimeSpan.FromSeconds(5));
        // end

        Assert.That((user, visits, pear!.Count, held.IsHeld), Is.EqualTo(("ann", 1, 4, true)));
        Assert.That((page.Items.Count, await items.GetAsync(2)), Is.EqualTo((1, new Item("plum", 4))));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Users_and_calls_on_their_behalf()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        CancellationToken ct = CancellationToken.None;

        // sample: users
        await store.Auth.AddUserAsync("root", "a long password", ct); // the process itself is trusted: no token
        await store.Auth.GrantRoleAsync("root", "root", ct);
        await store.Auth.AddUserAsync("ann", "another password", ct);
        await store.Auth.AddRoleAsync("team", ct);
        await store.Auth.GrantPermissionAsync(
            "team",
            new Permission(PermissionKind.ReadWrite, KeyRange.Prefix("team/")),
            ct
        );
        await store.Auth.GrantRoleAsync("ann", "team", ct);
        await store.Auth.EnableAsync(ct);

        AuthToken token = await store.Auth.AuthenticateAsync("ann", "another password", ct); // counts on every member
        ILoomReplica ann = store.As(LoomIdentity.FromToken(token.Text)); // what her request may do, and nothing else
        await ann.PutAsync("team/a", "1", ct);
        // end

        LoomException denied = (
            await Assert.ThrowsAsync<LoomException>(async () =>
                await ann.PutAsync("other"u8.ToArray(), "1"u8.ToArray())
            )
        )!;
        Assert.That(
            (denied.Code, store.Get("team/a"u8.ToArray()) is null),
            Is.EqualTo((LoomErrorCode.PermissionDenied, false))
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Work_that_one_process_does_at_a_time_and_health()
    {
        string directory = Path.Combine(Path.GetTempPath(), "loom-sample-" + Guid.NewGuid().ToString("N"));
        CancellationToken ct = CancellationToken.None;
        try
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { EnvironmentName = "Development" }
            );

            // sample: leader-service
            builder
                .Services.AddLoom(options => options.DataDirectory = directory)
                .AddLeaderService<Cleanup>("jobs/cleanup", options => options.PreferredDatacenter = "east");
            // end

            using IHost host = builder.Build();
            await host.StartAsync(ct);
            ILoomReplica store = host.Services.GetRequiredService<ILoomReplica>();
            await Wait.UntilAsync(() => store.Get("cleanup/last"u8.ToArray()) is not null);

            // sample: health
            HealthReport ready = await host
                .Services.GetRequiredService<HealthCheckService>()
                .CheckHealthAsync(check => check.Tags.Contains("ready"), ct);
            // end

            Assert.That((ready.Status, ready.Entries.Count), Is.EqualTo((HealthStatus.Healthy, 1)));
            await host.StopAsync(ct);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    // sample: leader-service-class
    public sealed class Cleanup(ILogger<Cleanup> log) : ILeaderService
    {
        public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            while (true)
            {
                await lead.Fenced.PutAsync("cleanup/last", lead.FencingToken.ToString(), cancellationToken);
                log.LogInformation("cleaned up under {Token}", lead.FencingToken);
                await Task.Delay(TimeSpan.FromMinutes(1), cancellationToken);
            }
        }
    }

    // end

    public sealed record Item(string Name, int Count);

    private sealed record Mail(string To);
}
