using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: an operator sees how far a named update has come and why it has stopped, and a revert does not start it again.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class MapUpdatesTests : WithMaps
{
    [Test]
    public async Task A_failed_update_is_shown_with_its_error_until_it_is_done()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        Assert.That(await OutputAsync("updates", "customers"), Is.Empty);
        Assert.That((await MapAsync("updates", "custmers")).Code, Is.EqualTo(3));
        await Assert.ThrowsAsync<LoomException>(() =>
            map.All().UpdateInStepsAsync(customer => customer with { City = customer.Name[..9] }, name: "move")
        );

        Assert.That(
            await OutputAsync("updates", "customers"),
            Does.StartWith("move\tfailed\t0 of 2\t0\t").And.Contain("ArgumentOutOfRangeException")
        );
        Assert.That(
            await UpdateSurvey.StoppedAsync(Node.Store, Node.Store.Time.GetUtcNow(), default),
            Is.EqualTo([
                new UpdateReport
                {
                    Map = "customers",
                    Name = "move",
                    Total = 2,
                    HasFailed = true,
                },
            ])
        );

        await map.All().UpdateInStepsAsync((key, old) => key == 7 ? old with { City = "Bergen" } : old, name: "move");
        JsonElement done = JsonElement.Parse(await OutputAsync("updates", "customers", "-o", "jsonl"));
        Assert.That(done.GetProperty("state").GetString(), Is.EqualTo("done"));
        Assert.That(done.GetProperty("changed").GetInt64(), Is.EqualTo(1));
        Assert.That(await UpdateSurvey.StoppedAsync(Node.Store, DateTimeOffset.MaxValue, default), Is.Empty);
    }

    [Test]
    public async Task An_update_without_a_step_for_five_minutes_has_stopped()
    {
        await AddCustomersAsync();
        DateTimeOffset now = Node.Store.Time.GetUtcNow();
        await SaveAsync("fresh", now);
        await SaveAsync("old", now.AddMinutes(-6));

        Assert.That(
            await OutputAsync("updates", "customers"),
            Does.StartWith("fresh\trunning\t").And.Contain("old\tstopped\t")
        );
        await Doctor.DoctorRun.UntilAsync(run => run.Names("update-stopped"), "--endpoints", Node.Endpoint);

        string advice = Loom.AspNetCore.Doctor.Checks.UpdateStopped.Fix.Split(": loom ")[^1];
        string[] words = advice
            .Replace("MAP", "customers", StringComparison.Ordinal)
            .Replace("NAME", "old", StringComparison.Ordinal)
            .Split(' ');
        Assert.That((await CommandRun.OfAsync([.. words, "--endpoints", Node.Endpoint])).Code, Is.Zero);
        Assert.That(await UpdateSurvey.StoppedAsync(Node.Store, now, default), Is.Empty);

        Task SaveAsync(string name, DateTimeOffset at) =>
            Node.Store.PutAsync(
                $"customers/.updates/{name}",
                new Loom.Core.Records.UpdateState("") { SavedAt = at }.Write()
            );
    }

    [Test]
    public async Task A_revert_takes_back_the_changes_and_leaves_the_update_done()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        Revision before = await Node.Store.ReadBarrierAsync();
        await MoveAsync();

        CommandRun revert = await CommandRun.OfAsync(
            "revert",
            "customers/",
            "--prefix",
            "--rev",
            $"{before.Number}",
            "--until-rev",
            $"{before.Number + 1}",
            "--yes",
            "--endpoints",
            Node.Endpoint
        );
        await MoveAsync();

        Assert.That(revert.Code, Is.Zero, revert.ToString());
        Assert.That((await map.GetAsync(7))!.City, Is.EqualTo("Oslo"));

        Task MoveAsync() => map.All().UpdateInStepsAsync(customer => customer with { City = "Wrong" }, name: "move");
    }
}
