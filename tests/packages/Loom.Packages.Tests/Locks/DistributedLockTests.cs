using Loom.Extensions;
using Loom.Packages.Tests.Support;
using Loom.TestSupport;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;

namespace Loom.Packages.Tests.Locks;

/// <summary>Goal: code that is written for DistributedLock works unchanged, on two servers.</summary>
internal sealed class DistributedLockTests
{
    private InProcessCluster<WebApplication> fleet = null!;

    private IDistributedLockProvider Here => fleet.Get<IDistributedLockProvider>(0);

    private IDistributedLockProvider There => fleet.Get<IDistributedLockProvider>(1);

    [OneTimeSetUp]
    public async Task StartAsync() =>
        fleet = await WebServers.StartAsync(2, (loom, _) =>
            loom.AddDistributedLocks(configure: options => options.TimeToLive = TimeSpan.FromMinutes(10))
        );

    [OneTimeTearDown]
    public async Task StopAsync() => await fleet.DisposeAsync();

    [Test]
    public async Task The_caller_counts_as_the_holder_so_it_cannot_wait_for_itself([Values] bool blocks)
    {
        await using IDistributedSynchronizationHandle held = blocks
            ? Here.AcquireLock("own")
            : await Here.AcquireLockAsync("own");
        LoomLock same = new(
            fleet.Get<ILoomReplica>(0),
            "locks/own",
            new() { TimeToLive = TimeSpan.FromMilliseconds(50) }
        );

        await Assert.ThatAsync(() => same.AcquireAsync(), Throws.InvalidOperationException);
    }

    [Test]
    public async Task A_lock_that_is_held_is_refused_and_goes_to_the_waiter_when_it_is_released()
    {
        IDistributedSynchronizationHandle held = Here.TryAcquireLock("one")!;
        CancellationToken lost = held.HandleLostToken;
        using CancellationTokenSource soon = new(TimeSpan.FromMilliseconds(50));

        Assert.That(await There.TryAcquireLockAsync("one"), Is.Null);
        Assert.That(Here.TryAcquireLock("one"), Is.Null, "it is not re-entrant");
        Assert.That(
            () => There.AcquireLock("one", TimeSpan.FromMilliseconds(50)),
            Throws.InstanceOf<TimeoutException>()
        );
        await Assert.ThatAsync(
            async () => await There.AcquireLockAsync("one", null, soon.Token),
            Throws.InstanceOf<OperationCanceledException>()
        );
        Task<IDistributedSynchronizationHandle?> waiter = There
            .TryAcquireLockAsync("one", Timeout.InfiniteTimeSpan)
            .AsTask();
        held.Dispose();
        held.Dispose();

        await using IDistributedSynchronizationHandle? next = await waiter.WaitAsync(Wait.Timeout);
        Assert.That(next, Is.Not.Null);
        Assert.That(lost.IsCancellationRequested, Is.False, "a release is no loss");
        Assert.That(() => held.HandleLostToken, Throws.InstanceOf<ObjectDisposedException>());
    }

    [Test]
    public async Task Different_names_are_different_locks()
    {
        foreach (string name in (string[])["a/b", "a", "A", "a%2Fb", "", "größe"])
        {
            Assert.That(await Here.TryAcquireLockAsync(name), Is.Not.Null, name);
            Assert.That(Here.CreateLock(name).Name, Is.EqualTo(name));
        }

        Assert.That(
            () => Here.TryAcquireLock("b", TimeSpan.FromSeconds(-2)),
            Throws.InstanceOf<ArgumentOutOfRangeException>()
        );
    }

    [Test]
    public async Task A_holder_that_has_lost_the_lock_is_told_and_cannot_write()
    {
        LoomDistributedLockProvider locks = fleet.Get<LoomDistributedLockProvider>(0);

        // sample
        await using LoomDistributedLockHandle handle = await locks.CreateLock("invoices").AcquireAsync();
        CancellationToken lost = handle.HandleLostToken; // cancelled if the lock is lost
        await handle.Fenced.PutAsync("invoices/last"u8.ToArray(), "17"u8.ToArray()); // refused if the lock is lost
        FencingToken fence = handle.FencingToken; // for other systems: it grows with each holder
        // end

        await fleet.Get<ILoomStore>(1).DeleteAsync(KeyRange.Prefix("locks/invoices/"));
        await using LoomDistributedLockHandle next = await fleet
            .Get<LoomDistributedLockProvider>(1)
            .CreateLock("invoices")
            .AcquireAsync();

        await Wait.UntilAsync(() => lost.IsCancellationRequested);
        Assert.That(next.FencingToken > fence, Is.True);
        await Assert.ThatAsync(
            async () => await handle.Fenced.PutAsync("invoices/last"u8.ToArray(), default),
            Throws.InstanceOf<FenceLostException>()
        );
    }
}
