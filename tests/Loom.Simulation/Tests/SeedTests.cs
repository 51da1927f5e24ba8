using System.Diagnostics;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>
/// The runs of each change: enough seeds that a broken rule is met, few enough to wait for. The long runs are
/// Program's.
/// </summary>
internal sealed class SeedTests
{
    // More where there is time: LOOM_ROUNDS, .ci/run full.
    private static readonly int Seeds = TestRun.IsThorough ? 300 : 40;
    private static readonly int SeedsInTwoProcesses = TestRun.IsThorough ? 20 : 5;

    /// <summary>The bugs that seeds have found. Each stays a test for ever.</summary>
    private static readonly (ulong Seed, string What)[] Regressions =
    [
        (1, "a receipt with the refusal Invalid could not be decoded"),
        (103, "a member that had lost its disk and the leader sent each other the same append and refusal without end"),
        (398, "an attempt whose place was committed with an entry of an older term was waited for for ever"),
        (296, "a change that leaves none of today's voters was neither made nor refused"),
        (480, "a voter that leaves was not let in any more, and without its vote no leader could end the change"),
        (706, "a new member was made a voter before it knew that it is pinned, and gave no vote"),
        (2110, "a new member that lost its directory before it had caught up was never taken in again"),
        (1183, "a member without a vote alone held the configuration that had taken it, and no leader was elected"),
        (201553, "a voter was removed while another one was away, and no leader could end the change"),
        (1988, "a member that was away while the others moved never found them again"),
        (3208, "a leader did not find a member whose own log had its new address already"),
        (302188, "a leader that had moved lost the entry with its new address, and no other member wrote it down"),
        (
            304448,
            "a member took its own mistyped address, which its log had yet to learn, for an operator's correction"
        ),
        (312828, "the same, where the entry was not committed yet, and no other member found it any more"),
        (426693, "a removed member was taken in again under the id of its place, which any directory may have"),
        (511743, "the same, where it had received entries already"),
        (427410, "the simulator took the disks of two of three voters: it overlooked one that was being removed"),
        (500880, "an open place was taken by one disk, and by the next after that was emptied, which is no fault"),
        (505849, "a leader that did not know whose votes they were gave more votes than there had been"),
        (69, "the autopilot gave one datacenter a majority, which then acknowledged writes alone"),
        (120, "a new member became a voter by itself, and gave its datacenter a majority"),
        (625246, "the simulator gave a standby less time than its window of one entry needs to catch up"),
        (631793, "the simulator did not wait the minute after which a leader removes a learner that is gone"),
        (
            911818,
            "a member took an old address of its own, which others held uncommitted at its start, for an operator's word"
        ),
        (
            917963,
            "the simulator let a sole voter take writes faster than a window of one entry carries them to a new member"
        ),
        (946563, "the simulator demanded a write through a member that a late change had removed"),
        (965696, "a leader cut its log as soon as a member had its snapshot, so the member needed the next one"),
        (971254, "the simulator let an emptied member skip the handshake, and it confirmed a deposed leader"),
        (978583, "the simulator's operator removed a newcomer, and waited for it to come back"),
        (987796, "the simulator demanded that a member converge which a late change had removed"),
        (3000065, "the simulator read a member that had joined after it had waited for all"),
        (2139149, "the simulator held up a snapshot for longer than it gives a healed cluster"),
        (5003750, "short false alarms pushed the long ones out, and the elections never ended"),
        (5008782, "the checker did not count a snapshot that was installed, and not switched to yet"),
        (5010377, "a running member waited for a damaged entry that the others had only in their states"),
        (5046380, "the simulator did not give a joining member its 30 s of waiting for one that may get no vote"),
        (7000840, "each new leader stepped down before the slow voter that it needed had flushed the new term"),
        (7256, "an operator promoted a learner that was replacing a lost directory, and the dead member stayed"),
        (9000077, "the checker took the term in a report of a hash for a promise"),
        (7003368, "the simulator slowed the disks while 600 entries waited for a narrow window"),
        (7004483, "the simulator gave no time to the 150 writes that still waited in the members"),
        (7026253, "the simulator let a sole voter take writes faster than a window of four entries carried them"),
    ];

    [Test]
    public void Many_seeds_break_no_promise()
    {
        SeedReport[] reports = new SeedReport[Seeds];
        Parallel.For(0, Seeds, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, i =>
            reports[i] = Simulation.Run((ulong)i + 1)
        );

        SeedReport? failed = reports.FirstOrDefault(r => r.Failure is not null);
        Assert.That(failed, Is.Null, () => Program.Describe(failed!));

        // A run in which nothing happened proves nothing.
        Assert.Multiple(() =>
        {
            Assert.That(reports.Sum(r => r.Acknowledged), Is.GreaterThan(Seeds * 30), "acknowledged operations");
            Assert.That(reports.Sum(r => r.Unknown), Is.GreaterThan(0), "unknown outcomes");
            Assert.That(reports.Sum(r => r.NotApplied), Is.GreaterThan(0), "definite refusals");
            Assert.That(reports.Sum(r => r.Conflicts), Is.GreaterThan(0), "overwritten suffixes");
            Assert.That(reports.Sum(r => r.Coverage.PowerCuts), Is.GreaterThan(0), "power cuts");
            Assert.That(reports.Sum(r => r.Coverage.Restored), Is.GreaterThan(0), "starts from a checkpoint");
            Assert.That(reports.Sum(r => r.Coverage.Refused), Is.GreaterThan(0), "damaged logs that were put aside");
            Assert.That(
                reports.Sum(r => r.Coverage.Replaced),
                Is.GreaterThan(Seeds / 10),
                "members that lost their disk and are whole again"
            );
            Assert.That(reports.Sum(r => r.Coverage.OldCopies), Is.GreaterThan(0), "old copies that were found out");
            Assert.That(reports.Sum(r => r.Coverage.VotesMoved), Is.GreaterThan(0), "votes that the autopilot moved");
            Assert.That(reports.Sum(r => r.Coverage.DatacentersLost), Is.GreaterThan(0), "lost datacenters");
            Assert.That(reports.Sum(r => r.Coverage.Moved), Is.GreaterThan(0), "members that came back elsewhere");
        });
    }

    [Test]
    public void Seeds_in_which_followers_count_commitment_break_no_promise()
    {
        SeedReport[] reports = new SeedReport[TestRun.IsThorough ? 120 : 20];
        Parallel.For(
            0,
            reports.Length,
            new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
            i => reports[i] = Simulation.Run(Swarm.FirstWithCounters + (ulong)i)
        );

        SeedReport? failed = reports.FirstOrDefault(r => r.Failure is not null);
        Assert.That(failed, Is.Null, () => Program.Describe(failed!));
        Assert.That(reports.Sum(r => r.Counted), Is.GreaterThan(reports.Length), "entries that a counter committed");
    }

    [Test]
    public void Seeds_with_read_leases_serve_no_stale_read()
    {
        SeedReport[] reports = new SeedReport[TestRun.IsThorough ? 200 : 30];
        Parallel.For(
            0,
            reports.Length,
            new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
            i => reports[i] = Simulation.Run(Swarm.FirstWithReadLeases + (ulong)i)
        );

        SeedReport? failed = reports.FirstOrDefault(r => r.Failure is not null);
        Assert.That(failed, Is.Null, () => Program.Describe(failed!));
        Assert.That(reports.Sum(r => r.Coverage.LeaseReads), Is.GreaterThan(10 * reports.Length), "reads at once");
        Assert.That(reports.Sum(r => r.Coverage.LeaseWaits), Is.GreaterThan(reports.Length), "reads after a wait");
    }

    [Test]
    public void Seeds_with_leased_prefixes_commit_past_holders_and_serve_no_stale_read()
    {
        SeedReport[] reports = new SeedReport[TestRun.IsThorough ? 200 : 20];
        Parallel.For(
            0,
            reports.Length,
            new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
            i => reports[i] = Simulation.Run(Swarm.FirstWithLeasedPrefixes + (ulong)i)
        );

        SeedReport? failed = reports.FirstOrDefault(r => r.Failure is not null);
        Assert.That(failed, Is.Null, () => Program.Describe(failed!));
        Assert.That(reports.Sum(r => r.Coverage.ReadsInsidePrefixes), Is.GreaterThan(reports.Length), "by a lease");
        Assert.That(reports.Sum(r => r.Coverage.ReadsOutsidePrefixes), Is.GreaterThan(reports.Length), "outside");
        Assert.That(reports.Sum(r => r.Coverage.StepsPastHolders), Is.GreaterThan(reports.Length), "past a holder");
    }

    [Test]
    public void Seeds_that_change_the_goal_lose_no_write()
    {
        SeedReport[] reports =
        [
            .. Enumerable
                .Range(0, TestRun.IsThorough ? 50 : 6)
                .Select(i => Simulation.Run(Swarm.FirstWithGoalChanges + (10 * (ulong)i))),
        ];

        SeedReport? failed = reports.FirstOrDefault(r => r.Failure is not null);
        Assert.That(failed, Is.Null, () => Program.Describe(failed!));
        Assert.That(reports.Sum(r => r.Coverage.GoalsChanged), Is.Positive);
    }

    /// <summary>
    /// A seed is only worth something if it says the same everywhere: the trace hash of a second process, with its own
    /// hash codes and timings, must be equal.
    /// </summary>
    [Test]
    public void A_seed_replays_exactly_in_another_process()
    {
        ProcessStartInfo start = new(
            Environment.ProcessPath!.EndsWith("dotnet", StringComparison.Ordinal) ? Environment.ProcessPath : "dotnet"
        )
        {
            RedirectStandardOutput = true,
        };
        foreach (
            string argument in (string[])
                [typeof(Program).Assembly.Location, "--seeds", $"{SeedsInTwoProcesses}", "--from", "1", "--emit-hash"]
        )
        {
            start.ArgumentList.Add(argument);
        }

        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();

        string[] elsewhere = [.. output.Split('\n').Where(l => l.StartsWith("hash ", StringComparison.Ordinal))];
        string[] here =
        [
            .. Enumerable
                .Range(1, SeedsInTwoProcesses)
                .Select(s => $"hash {s} {Simulation.Run((ulong)s).TraceHash:x16}"),
        ];
        Assert.That(elsewhere, Is.EqualTo(here));
    }

    [TestCaseSource(nameof(Regressions))]
    public void A_bug_that_a_seed_found_stays_away((ulong Seed, string What) regression)
    {
        SeedReport report = Simulation.Run(regression.Seed);
        Assert.That(report.Failure, Is.Null, () => $"{regression.What}: {Program.Describe(report)}");
    }

    [Test]
    public void Frequent_comparisons_of_hashes_accuse_no_member([Range(0, 19)] int offset) =>
        Assert.That(Simulation.Run(Swarm.FirstWithTimedReports + (ulong)offset).Failure, Is.Null);
}
