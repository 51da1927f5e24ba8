using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Maintenance;
using Loom.Store.State;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>Goal: a time to live ends by the date, although cluster time has fallen behind, and a holder's lease does not (T9).</summary>
internal sealed class LeaseDeadlineTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_value_whose_time_ran_out_during_a_stop_is_gone_and_a_renewed_lease_stays()
    {
        using ClusterLayout layout = ClusterLayout.OfVoters(1);
        LoomOptions options = new() { DataDirectory = layout.DirectoryOf("m0") };
        TimeSpan asked = TimeSpan.FromSeconds(5);
        DateTimeOffset over;
        await using (LoomStore before = await LoomStore.OpenAsync(options))
        {
            LeaseId renewed = (await before.Leases.GrantAsync(asked)).Id;
            await before.Leases.KeepAliveAsync(renewed);
            await before.PutAsync("held", "1", renewed);
            await before.PutAsync("leased", "1", (await before.Leases.GrantAsync(asked)).Id);
            await before.PutAsync("timed", 1, asked);
            await before.PutAsync("later", 1, TimeSpan.FromHours(1));
            over = DateTimeOffset.UtcNow + asked + TimeSpan.FromSeconds(2);
        }

        await Wait.UntilAsync(() => DateTimeOffset.UtcNow > over);
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await Wait.UntilAsync(() => store.Get("timed") is null && store.Get("leased") is null);

        // By cluster time, this lease would have ended first.
        Assert.That(store.Get("held"), Is.Not.Null);
        Assert.That(store.Get("later"), Is.Not.Null);
    }

    [TestCase(300_000)]
    [TestCase(-300_000)]
    public void A_jump_of_the_date_counts_only_after_ten_minutes(long jump)
    {
        const long Start = 1_800_000_000_000;
        SteadyDate date = new();
        Assert.That(date.Read(0, Start), Is.EqualTo((Start, Start)));

        long right = Start + 1000;
        Assert.That(date.Read(1000, right + jump), Is.EqualTo((right + Math.Min(0, jump), right + Math.Max(0, jump))));

        long adopted = Start + 601_000 + jump;
        Assert.That(date.Read(601_000, adopted), Is.EqualTo((adopted, adopted)));
    }

    [Test]
    public void Deadlines_come_back_from_a_checkpoint_and_a_table_without_them_keeps_its_format()
    {
        Lease[] leases = [new(1, 5, 7) { Deadline = 99, Traits = LeaseTraits.EndsWithKeys }, new(2, 5, 8, "ann")];

        Assert.That(AllLeases.Decode(Encode(leases)).InOrder, Is.EqualTo(leases));
        Assert.That(Encode(leases[1..])[0], Is.EqualTo(2));

        static byte[] Encode(Lease[] some)
        {
            AllLeases all = new(some);
            WireWriter writer = new(all.EncodedBytes);
            all.Encode(writer);
            return writer.Finish();
        }
    }
}
