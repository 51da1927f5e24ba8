using System.Diagnostics;
using Loom.Scenarios.Processes;
using Loom.Scenarios.Workload;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// E1 with real processes under load: a member whose directory is deleted, replaced by an old copy or damaged is
/// started again with the same flags and is whole, without an operator: under a new id and in its old role
/// in everybody's configuration, the old id gone, its data equal to the others'. Afterwards every acknowledged write
/// must be there, and the history linearizable.
/// RejoinTests of Loom.Raft shows the rule with members in one process.
/// </summary>
[Category(Tier.Full)]
public sealed class LostDirectoryTests
{
    [Test]
    public Task A_voter_whose_directory_is_deleted_is_whole_by_itself() =>
        RunAsync(11, FollowerAsync, (_, victim) => DeleteAsync(victim));

    [Test]
    public Task A_leader_whose_directory_is_deleted_is_whole_by_itself() =>
        RunAsync(12, cluster => cluster.LeaderAsync(), (_, victim) => DeleteAsync(victim));

    [Test]
    public Task A_standby_whose_directory_is_deleted_is_whole_by_itself() =>
        RunAsync(
            13,
            cluster => Task.FromResult(cluster.Members.First(n => n.IsStandby)),
            (_, victim) => DeleteAsync(victim)
        );

    /// <summary>Copied while the member was stopped: its number of starts gives it away.</summary>
    [Test]
    public Task An_old_copy_of_a_directory_never_votes_and_is_whole_by_itself() =>
        RunAsync(14, FollowerAsync, async (cluster, victim) =>
        {
            await victim.TerminateAsync();
            CopyDirectory(victim.DataDirectory, victim.DataDirectory + ".copy");
            cluster.Start(victim);
            await cluster.WaitUntilServingAsync();
            await Task.Delay(TimeSpan.FromSeconds(1));
            Restore(victim);
        });

    /// <summary>
    /// Copied while the member led and wrote: it was started no more often than its copy will be, but the others know
    /// how far it had come.
    /// </summary>
    [Test]
    public Task A_copy_of_a_running_leader_never_votes_and_is_whole_by_itself() =>
        RunAsync(
            15,
            cluster => cluster.LeaderAsync(),
            async (_, victim) =>
            {
                CopyDirectory(victim.DataDirectory, victim.DataDirectory + ".copy");
                await Task.Delay(TimeSpan.FromSeconds(2));
                Restore(victim);
            }
        );

    [Test]
    public Task A_log_that_has_lost_its_synced_end_is_put_aside_and_the_member_is_whole_by_itself() =>
        RunAsync(16, FollowerAsync, (_, victim) =>
        {
            victim.Kill();
            File.Delete(Path.Combine(victim.DataDirectory, "raft", "synced"));
            return Task.CompletedTask;
        });

    private static async Task RunAsync(
        int seed,
        Func<ProcessCluster, Task<MemberProcess>> choose,
        Func<ProcessCluster, MemberProcess, Task> lose
    )
    {
        using ProcessCluster cluster = await Clusters.SixAsync();
        using ScenarioWorkload workload = new(cluster, seed);
        workload.Start();
        await Task.Delay(TimeSpan.FromSeconds(1.5));
        MemberProcess victim = await choose(cluster);
        ulong old = (await cluster.StatusAsync(victim))!.MemberId;
        await lose(cluster, victim);
        bool emptied = !Directory.Exists(victim.DataDirectory);
        Stopwatch watch = Stopwatch.StartNew();
        cluster.Start(victim);
        await cluster.UntilAsync(() => IsWholeAsync(cluster, victim, old), $"{victim.Name} is not whole");
        TestContext.Out.WriteLine($"{victim.Name} whole {watch.Elapsed.TotalSeconds:F1} s after its start");
        Assert.That(
            Directory.Exists(victim.DataDirectory + ".damaged-1"),
            Is.EqualTo(!emptied),
            "what was there is put aside"
        );
        await Task.Delay(TimeSpan.FromSeconds(1));
        await workload.StopAsync();
        Assert.That(
            workload.Acknowledged,
            Is.GreaterThan(50),
            "too little was written for the round to prove anything\n" + cluster.Outputs()
        );
        await ScenarioVerdict.CheckAsync(cluster, workload);
    }

    /// <summary>
    /// Everybody's configuration holds it under a new id in its role, and it serves what the others have.
    /// </summary>
    private static async Task<bool> IsWholeAsync(ProcessCluster cluster, MemberProcess victim, ulong old)
    {
        MemberReport?[] all = await Task.WhenAll(cluster.Members.Select(cluster.StatusAsync));
        MemberReport? self = all[cluster.Members.TakeWhile(n => n != victim).Count()];
        string role = victim.IsStandby ? "standby" : "voter";
        return self is { LeaderId: not 0, NoQuorum: false }
            && self.MemberId != old
            && self.AppliedIndex + 100 >= all.Max(s => s?.AppliedIndex ?? 0)
            && all.All(s =>
                s is not null
                && s.Members.Count == cluster.Members.Count
                && s.Members.Single(m => m.Name == victim.Name) is { } member
                && member.Id == self.MemberId
                && member.Role == role
            );
    }

    private static async Task<MemberProcess> FollowerAsync(ProcessCluster cluster)
    {
        MemberProcess leader = await cluster.LeaderAsync();
        return cluster.Members.First(n => !n.IsStandby && n != leader);
    }

    private static Task DeleteAsync(MemberProcess victim)
    {
        victim.Kill();
        Directory.Delete(victim.DataDirectory, recursive: true);
        return Task.CompletedTask;
    }

    private static void Restore(MemberProcess victim)
    {
        victim.Kill();
        Directory.Delete(victim.DataDirectory, recursive: true);
        Directory.Move(victim.DataDirectory + ".copy", victim.DataDirectory);
    }

    private static void CopyDirectory(string from, string to)
    {
        using Process copy = Process.Start("cp", ["-r", from, to]);
        copy.WaitForExit();
        Assert.That(copy.ExitCode, Is.Zero);
    }
}
