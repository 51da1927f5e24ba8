using System.Xml.Linq;
using Loom.Packages.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using NUnit.Framework;

namespace Loom.Packages.Tests.Web;

/// <summary>Goal: the key ring loses no element, and serves without a quorum.</summary>
internal sealed class DataProtectionTests
{
    [Test]
    public async Task Keys_are_revoked_and_deleted_and_elements_of_one_name_are_all_kept()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(1, (loom, _) =>
            loom.Services.AddDataProtection().PersistKeysToLoom()
        );
        XmlKeyManager manager = (XmlKeyManager)fleet.Get<IKeyManager>();
        IKey first = manager.GetAllKeys().Single();
        IKey second = manager.CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(30));

        manager.RevokeKey(first.KeyId, "leaked");
        Assert.That(
            manager.GetAllKeys().Where(key => key.IsRevoked).Select(key => key.KeyId),
            Is.EqualTo(new[] { first.KeyId })
        );
        Assert.That(manager.DeleteKeys(key => key.IsRevoked), Is.True);
        Assert.That(manager.GetAllKeys().Select(key => key.KeyId), Is.EqualTo(new[] { second.KeyId }));

        IXmlRepository ring = fleet.Get<IOptions<KeyManagementOptions>>().Value.XmlRepository!;
        foreach (string text in (string[])["1", "2", "2"])
        {
            ring.StoreElement(new XElement("note", text), "same");
        }

        Assert.That(
            ring.GetAllElements().Where(element => element.Name == "note").Select(element => element.Value),
            Is.EquivalentTo(new[] { "1", "2" })
        );
        await fleet.Get<ILoomReplica>().PutAsync("data-protection/stray"u8.ToArray(), "text"u8.ToArray());
        Assert.That(
            ring.GetAllElements,
            Throws.InstanceOf<InvalidDataException>().With.Message.Contains("data-protection/stray")
        );
    }

    [Test]
    public async Task A_host_starts_before_its_store_is_open_and_reads_the_ring_at_its_first_use()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("loom-ring-");
        await using LoomStore old = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory.FullName });
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddLoom(options =>
        {
            options.DataDirectory = directory.FullName;
            options.DirectoryLockTimeout = 2 * Wait.Timeout;
        });
        builder.Services.AddDataProtection().PersistKeysToLoom();
        using IHost host = builder.Build();
        await Task.Run(() => host.StartAsync()).WaitAsync(Wait.Timeout);

        IDataProtector protector = host.Services.GetDataProtector("cookies");
        Task<string> cookie = Task.Run(() => protector.Protect("ann"));
        await old.DisposeAsync();
        Assert.That(protector.Unprotect(await cookie), Is.EqualTo("ann"));
        await host.StopAsync();
        directory.Delete(recursive: true);
    }

    [Test]
    public async Task Without_a_quorum_a_server_reads_the_keys_that_it_has()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(2, (loom, server) =>
        {
            if (server == 1)
            {
                loom.Services.AddDataProtection().PersistKeysToLoom();
            }
        });
        Guid made = fleet
            .Get<IKeyManager>(1)
            .CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(30))
            .KeyId;

        await fleet[0].StopAsync();
        await Wait.UntilAsync(() => !fleet.Get<ILoomReplica>(1).Status.HasQuorum);

        Assert.That(fleet.Get<IKeyManager>(1).GetAllKeys().Select(key => key.KeyId), Does.Contain(made));
    }
}
