using Loom.Raft;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Settings;

/// <summary>E13: the options of the members give the settings of a cluster their first values.</summary>
[TestFixture]
[Category(Tier.Slow)]
public sealed class FirstSettingsTests
{
    [Test]
    public async Task With_the_option_each_member_that_reads_gets_a_read_lease()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.ReadLeases = true
        );
        for (int i = 0; i < 3; i++)
        {
            LoomStore reader = cluster[i];
            await Wait.UntilAsync(
                async () =>
                {
                    await reader.GetAsync("key"u8.ToArray(), ReadConsistency.Linearizable);
                    return reader.Status.Raft.HoldsReadLease;
                },
                holds => holds
            );

            await cluster[(i + 1) % 3].PutAsync("key"u8.ToArray(), new[] { (byte)i });
            KeyValue? read = await reader.GetAsync("key"u8.ToArray(), ReadConsistency.Linearizable);
            Assert.That(read?.Value.ToArray(), Is.EqualTo(new[] { (byte)i }));
            Assert.That(reader.Status.Configuration.ReadLeaseDuration, Is.EqualTo(TimeSpan.FromSeconds(1)));
        }
    }

    [Test]
    public async Task With_prefixes_in_the_options_a_holder_sees_each_write_inside_and_outside_of_them()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.ReadLeasePrefixes = ["config/"]
        );
        for (int i = 0; i < 3; i++)
        {
            LoomStore reader = cluster[i];
            await Wait.UntilAsync(
                async () =>
                {
                    await reader.GetAsync("config/rate");
                    return reader.Status.Raft.HoldsReadLease;
                },
                holds => holds
            );

            foreach (string key in (string[])["config/rate", "other"])
            {
                await cluster[(i + 1) % 3].PutAsync(key, i + 1);
                Assert.That(await reader.GetAsync<int>(key), Is.EqualTo(i + 1));
            }

            Assert.That(reader.Cluster.Settings[0].Value, Is.EqualTo("1s,config/"));
        }
    }

    [Test]
    public async Task The_cluster_takes_only_the_values_on_which_all_members_agree()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            options.QuotaBytes = 1 << 30;
            options.ReadLeases = options.Name != "m1";
            options.AutoCompactionPeriod = options.Name == "m2" ? TimeSpan.Zero : TimeSpan.FromHours(1);
        });
        await Wait.UntilAsync(() => cluster[0].Status.Raft.AppliedIndex > 0);

        Configuration first = cluster[0].Status.Configuration;
        Assert.That(first.ReadLeaseDuration, Is.EqualTo(TimeSpan.Zero));
        Assert.That(
            string.Join(' ', first.Settings.Select(one => $"{one.Key}={one.Value}")),
            Is.EqualTo(
                "autopilot-failover-delay=30s autopilot-removal-delay=24h preferred-datacenters= quota=1GiB read-lease-floor=off write-budget=64MiB"
            )
        );
    }
}
