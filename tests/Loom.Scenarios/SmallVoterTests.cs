using System.Diagnostics;
using System.Text;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Goal: the doctor names a third voter whose small heap cuts the history of all. The test also prints the sizes of
/// docs/operate/two-datacenters.md.
/// </summary>
[NonParallelizable]
[Category(Tier.Full)]
internal sealed class SmallVoterTests
{
    private const int Keys = 100_000;
    private const int KeysInStep = 2000;

    [TestCase(192)]
    [TestCase(384, Explicit = true)]
    public async Task The_doctor_says_that_a_small_voter_cuts_the_history_of_all(int heapMiB)
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        foreach (MemberProcess member in cluster.Members)
        {
            int heap = member.Name == "south" ? heapMiB : 768;
            member.Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{heap << 20:x}" };
        }

        await cluster.ServeAsync();
        await using LoomClient client = Probes.ClientOf([cluster["east"]]);
        await using LoomClient small = new(
            new LoomClientOptions { Endpoints = [cluster["south"].ClientUrl], FollowMembers = false }
        );
        Assert.That(await DoctorAsync(cluster), Does.Contain("note\thistory-cut-by-member\tsouth"));

        int written = 0;
        for (
            ;
            !cluster["south"].Error.Contains("the memory of this member", StringComparison.Ordinal);
            written += KeysInStep
        )
        {
            await client.TransactAsync(new([], [.. Enumerable.Range(written, KeysInStep).Select(PutOf)], []));
            await small.ReadBarrierAsync();
        }

        string report = await Wait.UntilAsync(
            () => DoctorAsync(cluster),
            text => text.Contains("warning\thistory-cut-by-member\tsouth", StringComparison.Ordinal)
        );
        using Process process = Process.GetProcessById(cluster["south"].Id);
        long files = new DirectoryInfo(cluster["south"].DataDirectory)
            .EnumerateFiles("*", SearchOption.AllDirectories)
            .Sum(file => file.Length);
        await TestContext.Out.WriteLineAsync(
            $"cut after {written} versions; at most {process.PeakWorkingSet64 >> 20} MiB resident; {files >> 20} MiB of files\n{report}"
        );

        static PutOperation PutOf(int number) =>
            new(Encoding.UTF8.GetBytes($"orders/{number % Keys:d32}"), new byte[200]);
    }

    private static async Task<string> DoctorAsync(ProcessCluster cluster) =>
        (await CommandRun.OfAsync("doctor", "--endpoints", cluster.Endpoints())).Output;
}
