using Loom.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Store.Tests.Testing;

/// <summary>The samples of docs/embed/testing.md, compiled and run; the page must hold the very lines between the marks.</summary>
internal sealed class TestingSampleTests
{
    [Test]
    public async Task A_lease_ends()
    {
        // sample: store
        await using LoomTestStore test = new();
        LoomStore store = test.Store; // give it to the code that you test

        byte[] key = "workers/7"u8.ToArray();
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromMinutes(10));
        await store.PutAsync(key, "here"u8.ToArray(), lease.Id);

        await test.AdvanceAsync(TimeSpan.FromMinutes(9));
        Assert.That(store.Get(key), Is.Not.Null);
        await test.AdvanceAsync(TimeSpan.FromMinutes(1));
        Assert.That(store.Get(key), Is.Null);
        // end
    }

    [Test]
    public async Task A_holder_dies()
    {
        // sample: process
        await using LoomTestStore test = new();
        LoomTestProcess worker = test.StartProcess();
        await using LockHandle first = await new LoomLock(worker.Store, "cleanup").AcquireAsync();
        LoomLock mine = new(test.Store, "cleanup");

        await test.AdvanceAsync(TimeSpan.FromMinutes(10)); // the worker is alive, and renews its lease
        Assert.That(await mine.TryAcquireAsync(TimeSpan.Zero), Is.Null);

        worker.Kill();
        await test.AdvanceAsync(TimeSpan.FromSeconds(15)); // the time to live of a lock
        await using LockHandle? second = await mine.TryAcquireAsync(TimeSpan.Zero);
        Assert.That(second, Is.Not.Null);
        // end
    }

    [Test]
    public async Task Datacenters_fail()
    {
        // sample: cluster
        await using LoomTestCluster cluster = new();
        byte[] key = "stock/apple"u8.ToArray();

        cluster.Cut("east");
        await cluster["west"].PutAsync(key, "7"u8.ToArray()); // two of three are a quorum
        Assert.That(cluster["east"].Get(key), Is.Null); // a local read is stale
        cluster.Heal("east");
        Assert.That(cluster["east"].Get(key), Is.Not.Null);

        await cluster.KillAsync("west");
        await cluster["south"].PutAsync(key, "6"u8.ToArray());
        LoomStore west = cluster.Restart("west");
        Assert.That(west.Get(key)!.Version, Is.EqualTo(2));
        // end

        // sample: unknown
        cluster.CutDuringNextWrite("south");
        await Assert.ThrowsAsync<OutcomeUnknownException>(async () =>
            await cluster["south"].PutAsync(key, "5"u8.ToArray())
        );
        Assert.That(west.Get(key)!.Version, Is.EqualTo(3)); // it was applied
        // end
    }

    [Test]
    public async Task A_host_runs_on_it()
    {
        // sample: host
        await using LoomTestStore test = new();

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLoom(options => options.DataDirectory = "/var/lib/loom"); // the application's line
        builder.Services.UseLoomTestStore(test); // the test's line, after it
        builder.Services.AddSingleton(test.Time); // if your services ask for a TimeProvider

        using IHost host = builder.Build();
        await host.StartAsync();
        // end

        await host.Services.GetRequiredService<ILoomReplica>().WriteAsync("a", "1");
        await host.StopAsync();
        Assert.That(test.Store.Read("a"), Is.EqualTo("1"));
    }
}
