using System.Text.Json;
using Loom.Jobs;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Loom.Client.Tests;

/// <summary>Goal: what a new user types with one <c>using</c> compiles and works.</summary>
internal sealed class FirstGuessTests
{
    [Test]
    public async Task Connecting_fails_at_once_where_the_constructor_would_fail_at_the_first_call()
    {
        await using LoomClient client = await LoomClient.ConnectAsync(SharedServers.Follower.Endpoint);
        Assert.That(await client.ExistsAsync($"{Guid.NewGuid():N}"), Is.False);

        LoomClientOptions nowhere = new()
        {
            Endpoints = [$"127.0.0.1:{FreePorts.Take()}"],
            RequestTimeout = TimeSpan.FromMilliseconds(100),
        };
        await Assert.ThatAsync(
            () => LoomClient.ConnectAsync(nowhere),
            Throws.InstanceOf<LoomException>().With.Property(nameof(LoomException.Code)).EqualTo(LoomErrorCode.NoQuorum)
        );
    }

    [TestCase(true)]
    [TestCase(false)]
    public async Task A_host_has_one_check_of_its_client_in_whichever_order_they_are_added(bool isCheckFirst)
    {
        ServiceCollection services = new();
        services.AddLogging();
        Action[] steps =
        [
            () => services.AddHealthChecks().AddLoom(),
            () => services.AddLoomClient(SharedServers.Follower.Endpoint),
        ];
        Array.ForEach(isCheckFirst ? steps : [steps[1], steps[0]], step => step());
        await using ServiceProvider provider = services.BuildServiceProvider();

        HealthReport report = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync();

        Assert.That(
            report.Entries.Select(check => $"{check.Key} {check.Value.Status}"),
            Is.EqualTo(new[] { "loom-ready Healthy" })
        );
    }

    [Test]
    public async Task The_JSON_options_of_a_store_count_for_keys_maps_transactions_and_jobs()
    {
        string name = Guid.NewGuid().ToString("N");
        await using LoomClient store = SharedServers.Follower.Connect(options =>
            options.JsonOptions = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase }
        );
        Item pear = new("pear");
        JobQueue jobs = store.Jobs(name);

        await store.PutAsync(name + "/key", pear);
        await store.Map<string, Item>(name).PutAsync("map", pear);
        await store.CommitAsync(t => t.Put(name + "/transaction", pear));
        JobDetails job = (await jobs.GetAsync(await jobs.EnqueueAsync(pear)))!;

        IEnumerable<ReadOnlyMemory<byte>> stored = (await store.RangeAsync(KeyRange.Prefix(name)))
            .KeyValues.Select(pair => pair.Value)
            .Append(job.Payload);
        Assert.That(stored.Select(Support.Steps.Text), Is.EqualTo(Enumerable.Repeat("""{"name":"pear"}""", 4)));
        Assert.That(job.GetPayload<Item>(), Is.EqualTo(pear));
    }

    private sealed record Item(string Name);
}
