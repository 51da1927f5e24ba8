using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

internal sealed class LeaseCommandTests : WithNode
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_lease_is_granted_shown_renewed_and_revoked()
    {
        string id = (await LoomAsync("lease grant 5m")).Output.TrimEnd();
        await LoomAsync($"put a 1 --lease {id}");

        Assert.That((await LoomAsync("lease list")).Output, Does.Match($"^{id}\t\\d+\t300\n$"));
        Assert.That((await LoomAsync($"lease show {id}")).Output, Does.EndWith("granted\t300\nkey\ta\n"));
        Assert.That(
            (await LoomAsync($"lease show {id} -o json")).Output,
            Does.Contain(""","granted_ttl":300,"keys":[{"key":"a"}]""")
        );
        Assert.That((await LoomAsync($"lease keep-alive {id} --once")).Output, Is.EqualTo($"{id}\t300\n"));
        Assert.That((await LoomAsync($"lease revoke {id}")).Output, Is.EqualTo("OK\t3\n"));

        Assert.That((await LoomAsync("get a")).Code, Is.EqualTo(3));
        foreach (string verb in (string[])["show", "keep-alive", "revoke"])
        {
            CommandRun gone = await LoomAsync($"lease {verb} {id}");
            Assert.That((gone.Code, gone.Error[..14]), Is.EqualTo((3, "error LOOM1014")), verb);
        }

        Assert.That((await LoomAsync("lease show xyz")).Code, Is.EqualTo(2));
        Assert.That((await LoomAsync("lease grant 0")).Code, Is.EqualTo(2));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Renewals_go_on_at_another_endpoint_until_the_lease_ends()
    {
        string id = (await LoomAsync("lease grant 2")).Output.TrimEnd();
        using Relay relay = new(Node.Endpoint);
        using Shell shell = new($"{relay.Endpoint},{Node.Endpoint}");
        Shell.Job job = shell.Start($"loom lease keep-alive {id} --timeout 60s");
        await job.SaysAsync(id);
        relay.Freeze();
        int before = job.Output.Count('\n');
        await Wait.UntilAsync(() => Task.FromResult(job.Output.Count('\n')), lines => lines > before + 2);

        await LoomAsync($"lease revoke {id}");
        Assert.That((await job.EndAsync()).Code, Is.EqualTo(3));
    }
}
