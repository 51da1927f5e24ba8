using Loom.AspNetCore.Doctor;
using Loom.Core.Subscriptions;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>Goal: the metrics and the doctor of a real member show an abandoned subscription, and the doctor's advice removes it.</summary>
[Category(Tier.Slow)]
internal sealed class SubscriptionSightTests
{
    private string directory = null!;

    [SetUp]
    public void CreateDirectory() => directory = Directory.CreateTempSubdirectory("loom-subscription-seen-").FullName;

    [TearDown]
    public void DeleteDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    public async Task An_abandoned_subscription_is_found_and_deleted()
    {
        LoomOptions options = new() { DataDirectory = directory };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        ServeSettings settings = new() { ListenClientUrls = [url], Store = options };
        await using NodeServer server = await NodeServer.StartAsync(
            Task.FromResult<ILoomReplica>(store),
            settings,
            null
        );
        LoomMap<int, int> map = store.Map<int, int>("orders");
        Mirror<int> target = new();
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
        }

        // As if it had stopped an hour ago.
        byte[] key = new SubscriptionKeys("orders", "mirror").State;
        SubscriptionState state = SubscriptionState.Read(store.Get(key)!.Value)!;
        await store.PutAsync(key, (state with { SavedAt = state.SavedAt.AddHours(-1), BehindSince = null }).Write());
        await store.PutAsync("session", 1, TimeSpan.FromDays(1));

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        string metrics = await http.GetStringAsync(new Uri(url + "/metrics"));
        Assert.That(
            metrics,
            Does.Match("""\nloom_store_subscription_lag_seconds\{subscription="orders/mirror"\} 3[6-9]\d\d\n""")
        );
        Assert.That(metrics, Does.Contain("\nloom_store_leases 1\n").And.Contain("\nloom_store_leases_used_ratio "));
        await DoctorRun.UntilAsync(run => run.Names("subscription-stopped"), "--endpoints", url);

        string advice = Checks
            .SubscriptionStopped.Fix.Split(": loom ")[1]
            .Replace("MAP/NAME", "orders/mirror", StringComparison.Ordinal);
        CommandRun deleted = await CommandRun.OfAsync([.. advice.Split(' '), "--endpoints", url]);
        Assert.That(deleted.Code, Is.Zero, deleted.ToString());
        Assert.That(store.Subscriptions(), Is.Empty);
    }
}
