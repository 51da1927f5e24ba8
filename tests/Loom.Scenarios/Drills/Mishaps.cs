using System.Globalization;
using System.Text.RegularExpressions;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Scenarios.Drills;

/// <summary>The disasters in which no machine dies: what people do, and machines that are sick. None may lose a write.</summary>
internal sealed partial class Mishaps(Site site, Random random)
{
    private readonly ProcessCluster cluster = site.Cluster;

    /// <summary>The delete prints its own undo, which is all that the operator gets.</summary>
    public async Task WrongDeleteAsync()
    {
        CommandRun run = await site.RunAsync(
            "del",
            "d/",
            "--prefix",
            "--timeout",
            "60s",
            "--endpoints",
            cluster.Endpoints()
        );
        site.Note("DISASTER: all keys are deleted");
        await site.Clients.UntilWritesAsync(20);
        site.Undo = Undo().Match(run.Error).Value.Split(' ');
    }

    /// <summary>The operator knows only when the bad version was deployed, and which keys it writes.</summary>
    public async Task GarbageAsync()
    {
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        Revision good = await client.PutAsync("deployment", "begins");
        DateTimeOffset deployed = await client.TimeOfAsync(good) ?? throw new InvalidOperationException("no time");
        await Wait.UntilAsync(() => client.Time.GetUtcNow() > deployed.AddSeconds(1));
        foreach (int key in Enumerable.Range(0, 100))
        {
            await (
                key % 5 == 0
                    ? client.DeleteAsync(AuditedClients.KeyOf(key))
                    : (Task)client.PutAsync(AuditedClients.KeyOf(key), "garbage")
            );
        }

        site.Note("DISASTER: a version has written garbage");
        site.Undo =
        [
            "revert",
            "d/0000",
            "--prefix",
            "--at",
            deployed.UtcDateTime.ToString("O", CultureInfo.InvariantCulture),
        ];
    }

    /// <summary>A clean-up job runs on all machines, and they crash when the members have said that it is safe again.</summary>
    public async Task DeletedFilesAsync()
    {
        foreach (MemberProcess member in cluster.Members)
        {
            Array.ForEach(Directory.GetFiles(member.DataDirectory, "*.log", SearchOption.AllDirectories), File.Delete);
        }

        site.Note("DISASTER: the files *.log are deleted everywhere");
        await Task.WhenAll(cluster.Members.Select(member => member.WaitUntilSaysAsync("its log anew")));
        cluster.KillAll();
    }

    public async Task StalledDiskAsync()
    {
        MemberProcess victim = cluster.Members[random.Next(cluster.Members.Count)];
        victim.Disk!.Delay(TimeSpan.FromSeconds(15));
        site.Note($"DISASTER: the disk of {victim.Name} stalls");
        await victim.UntilProbeSaysAsync("The disk of this member");
        await site.Clients.UntilWritesAsync(20);
    }

    public async Task SlowDisksAsync()
    {
        MemberProcess leader = await cluster.LeaderAsync();
        cluster.Members.ToList().ForEach(member => member.Disk!.Delay(TimeSpan.FromMilliseconds(1100)));
        await site.Clients.UntilWritesAsync(4);
        leader.Pause();
        await Task.Delay(400);
        leader.Resume();
        site.Note($"DISASTER: all disks are slow, and {leader.Name} has paused");
        await site.Clients.UntilWritesAsync(4);
        cluster.Members.ToList().ForEach(member => member.Disk!.Mend());
    }

    public async Task LargePacketsAsync()
    {
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess victim = cluster.Members.Where(member => member != leader).ElementAt(random.Next(2));
        ulong id = (await cluster.StatusAsync(victim))!.MemberId;
        cluster.Members.Except([victim]).ToList().ForEach(member => site.Relays![member].DropLargePacketsOf(id));
        site.Note($"DISASTER: the way from {victim.Name} drops large packets");
        await Wait.UntilAsync(() => victim.ProbeAsync(), probe => !probe.IsGreen);
        await site.Clients.UntilWritesAsync(20);
    }

    [GeneratedRegex(@"(?<=loom )revert .*--until-rev \d+( --deletes)?")]
    private static partial Regex Undo();
}
