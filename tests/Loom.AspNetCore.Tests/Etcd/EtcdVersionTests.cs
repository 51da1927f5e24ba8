using Loom.Etcd.Protos;
using Loom.Etcd.Services;
using Loom.TestNodes;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>The version of etcd that clients are told.</summary>
[TestFixture]
internal sealed class EtcdVersionTests
{
    [Test]
    public async Task By_default_it_is_one_that_kubeadm_accepts()
    {
        await using TestNode node = await TestNode.StartAsync();
        StatusResponse status = await new Maintenance.MaintenanceClient(node.Channel).StatusAsync(new StatusRequest());
        Assert.That(Version.Parse(status.Version), Is.InRange(new Version(3, 5, 24), new Version(3, 6)));
    }

    [Test]
    public async Task Another_one_is_said_everywhere()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                EtcdVersion = EtcdVersion.Parse("3.6.5")!,
            }
        );
        using HttpClient http = new() { BaseAddress = new Uri("http://" + node.Endpoint) };
        StatusResponse status = await new Maintenance.MaintenanceClient(node.Channel).StatusAsync(new StatusRequest());
        Assert.That(status.Version, Is.EqualTo("3.6.5"));
        Assert.That(
            await http.GetStringAsync("/version"),
            Does.StartWith("""{"etcdserver":"3.6.5","etcdcluster":"3.6.0",""")
        );
        Assert.That(
            await http.GetStringAsync("/metrics"),
            Does.Contain("server_version=\"3.6.5\"").And.Contain("cluster_version=\"3.6\"")
        );
    }

    [Test]
    public async Task The_fields_of_3_6_are_filled()
    {
        await using TestNode node = await TestNode.StartAsync(options: new LoomOptions { QuotaBytes = 5 << 20 });
        await node.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        Maintenance.MaintenanceClient maintenance = new(node.Channel);
        StatusResponse status = await maintenance.StatusAsync(new StatusRequest());
        Assert.That(
            (status.StorageVersion, status.DbSizeQuota, status.DowngradeInfo),
            Is.EqualTo(("3.5.0", 5L << 20, new DowngradeInfo()))
        );
        Assert.That((await maintenance.HashKVAsync(new HashKVRequest())).HashRevision, Is.EqualTo(2));
        Assert.That((await maintenance.HashKVAsync(new HashKVRequest { Revision = 1 })).HashRevision, Is.EqualTo(1));
    }

    /// <summary>Clients parse it as three numbers.</summary>
    [Test]
    public void Only_three_numbers_are_a_version(
        [Values("", "3.5", "2.3.8", "3.5.1.1", "v3.5.30", "3.5.30-loom", "3.05.1")] string text
    ) => Assert.That(EtcdVersion.Parse(text), Is.Null);
}
