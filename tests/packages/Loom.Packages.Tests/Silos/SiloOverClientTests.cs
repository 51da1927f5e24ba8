using System.Net;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using Orleans.Configuration;

namespace Loom.Packages.Tests.Silos;

/// <summary>Goal: a silo needs no replica. Method: it has a client of a node, which is killed and started again.</summary>
[Category(Tier.Full)]
internal sealed class SiloOverClientTests
{
    [Test]
    public async Task A_silo_keeps_its_membership_its_grains_and_its_reminders_through_a_client()
    {
        using ProcessCluster cluster = new(["solo"]);
        await cluster.StartAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLoomClient(options =>
            (options.Endpoints, options.RequestTimeout) = ([cluster["solo"].Endpoint], Wait.Timeout)
        );
        builder.UseOrleans(silo =>
            silo.ConfigureEndpoints(IPAddress.Loopback, FreePorts.Take(), FreePorts.Take())
                .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
                .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Wait.Timeout)
                .UseLoomClustering()
                .AddLoomGrainStorageAsDefault()
                .UseLoomReminderService()
        );
        using IHost host = builder.Build();
        await host.StartAsync();
        ICounter counter = host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICounter>("counter");
        await counter.RaiseAsync(1);

        cluster["solo"].Kill();
        cluster.Start("solo");

        // The write names the tag of the first one, so it fails if the store has lost that.
        Assert.That(await counter.RaiseAsync(2), Is.EqualTo(1));
        await counter.RemindAsync();
        await Wait.UntilAsync(counter.TicksAsync, ticks => ticks > 0);
        Assert.That(await counter.ForgetAsync(), Is.Zero);
        MembershipTableData table = await host.Services.GetRequiredService<IMembershipTable>().ReadAllAsync();
        Assert.That(table.Members.Single().Item1.Status, Is.EqualTo(SiloStatus.Active));
        await host.StopAsync();
    }
}
