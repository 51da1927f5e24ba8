using System.Text;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests;

/// <summary>Runs the samples of the guides on locks and on leader election.</summary>
[OnEachStore]
internal sealed class LockSampleTests
{
    private const string Page = "docs/embed/locks.md";

    private static readonly SampleConsole Console = new();

    [Test]
    public async Task One_caller_holds_the_lock_at_a_time()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: lock
        // using Loom;
        await using (LockHandle hold = await store.LockAsync("locks/billing")) // waits until the lock is free
        {
            await hold.Fenced.PutAsync("billing/last-run", "March"); // applied only while we hold the lock

            await using LockHandle? second = await store.TryLockAsync("locks/billing"); // does not wait
            Console.WriteLine($"a second caller gets the lock: {second is not null}");
        }

        await using LockHandle? next = await store.TryLockAsync("locks/billing");
        Console.WriteLine($"after the release: {next is not null}");
        // end
        Console.AssertPageShows(Page, "lock");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_former_holder_cannot_write()
    {
        // sample: lock-paused
        // using Loom.Testing;
        await using LoomTestStore test = new();
        LoomTestProcess east = test.StartProcess();
        LoomTestProcess west = test.StartProcess();

        await using LockHandle old = await east.Store.LockAsync("locks/billing");
        east.Pause();
        await test.AdvanceAsync(TimeSpan.FromSeconds(20));

        await using LockHandle current = await west.Store.LockAsync("locks/billing");
        await current.Fenced.PutAsync("billing/by", "west");
        await east.ResumeAsync();
        try
        {
            await old.Fenced.PutAsync("billing/by", "east");
        }
        catch (FenceLostException)
        {
            Console.WriteLine("the write of east was refused");
        }

        Console.WriteLine($"billing/by = {await test.Store.GetAsync<string>("billing/by")}");
        Console.WriteLine($"tokens: east {old.FencingToken.Revision}, west {current.FencingToken.Revision}");
        // end
        Console.AssertPageShows(Page, "lock-paused");
    }

    [Test]
    public async Task Long_work_under_a_lock()
    {
        ILoomStore store = SuiteStore.Open();
        CancellationToken ct = CancellationToken.None;

        // sample: lock-options
        LoomLock billing = new(store, "locks/billing", new LoomLockOptions { TimeToLive = TimeSpan.FromSeconds(30) });
        await using LockHandle hold = await billing.AcquireAsync(ct);

        LoomMap<int, string> invoices = store.Map<int, string>("invoices").WithFence(hold.Fenced);
        for (int customer = 1; customer <= 3; customer++)
        {
            hold.LostToken.ThrowIfCancellationRequested();
            await invoices.PutAsync(customer, "sent", ct);
            await hold.Fenced.IncrementAsync("billing/sent", 1, ct);
        }

        await hold.Fenced.CommitAsync(t => t.Put("billing/last-run", "March"), ct);
        // end
        Assert.That((store.Local().Get<int>("billing/sent"), await invoices.GetAsync(3)), Is.EqualTo((3, "sent")));
    }

    [Test]
    public async Task The_next_candidate_leads_when_the_leader_resigns()
    {
        ILoomStore store = SuiteStore.Open();

        // sample: election
        LoomElection election = new(store, "elections/scheduler");
        LockHandle east = await election.CampaignAsync("east1"u8.ToArray()); // leads at once
        Task<LockHandle> waiting = election.CampaignAsync("west1"u8.ToArray()); // waits behind east1

        ElectionLeader? leader = await election.GetLeaderAsync();
        Console.WriteLine($"leader: {Encoding.UTF8.GetString(leader!.KeyValue.Value.Span)}");

        await east.DisposeAsync(); // east1 resigns
        await using LockHandle west = await waiting;
        await west.SetValueAsync("west1, port 8080"u8.ToArray());

        await foreach (ElectionLeader next in election.ObserveAsync()) // the leader now, and after each change
        {
            Console.WriteLine($"leader: {Encoding.UTF8.GetString(next.KeyValue.Value.Span)}");
            break;
        }
        // end
        Console.AssertPageShows("docs/embed/leader-service.md", "election");
    }
}
