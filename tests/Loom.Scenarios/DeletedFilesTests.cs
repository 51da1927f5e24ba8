using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Another program deletes files of running members (L12).</summary>
[Category(Tier.Full)]
public sealed class DeletedFilesTests
{
    [TestCase("0*.log", "its log anew")]
    [TestCase("hlog.log.*", "has written it again")]
    public async Task The_members_write_them_anew_and_survive_a_crash(string pattern, string done)
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await client.PutAsync("before", "1");
        await Task.WhenAll(cluster.Members.Select(member => member.TerminateAsync()));
        await cluster.ServeAsync();
        await client.PutAsync("after the start", "2");

        Array.ForEach(Directory.GetFiles(cluster.Root, "spare-*", SearchOption.AllDirectories), File.Delete);
        Array.ForEach(Directory.GetFiles(cluster.Root, pattern, SearchOption.AllDirectories), File.Delete);
        await client.PutAsync("after the deletion", "3");
        await Task.WhenAll(cluster.Members.Select(member => member.WaitUntilSaysAsync(done)));
        cluster.KillAll();
        await cluster.ServeAsync();

        Assert.That((await client.RangeAsync(KeyRange.All)).KeyValues, Has.Count.EqualTo(3), cluster.Outputs);
        Assert.That(cluster.Members.Select(member => member.Error), Has.None.Contain("damaged"));
    }

    [Test]
    public async Task A_member_that_has_lost_its_directory_acknowledges_nothing_and_still_gives_a_backup()
    {
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        MemberProcess member = cluster.Members[0];
        await using LoomClient client = Probes.ClientOf(member);
        await client.PutAsync("a", "1");

        // So much is written that a checkpoint becomes due at once.
        await client.PutAsync("large", new string('x', 1_200_000));
        Directory.Move(member.DataDirectory, member.DataDirectory + ".gone");
        Directory.Delete(member.DataDirectory + ".gone", recursive: true);
        await member.UntilProbeSaysAsync("loom backup save FILE");

        Assert.That(
            (await CommandRun.OfAsync("put", "b", "2", "--timeout", "1s", "--endpoints", member.Endpoint)).Code,
            Is.Not.Zero
        );
        CommandRun saved = await CommandRun.OfAsync(
            "backup",
            "save",
            Path.Combine(cluster.Root, "last.backup"),
            "--endpoints",
            member.Endpoint
        );
        Assert.That(saved.Code, Is.Zero, saved.Error);
    }
}
