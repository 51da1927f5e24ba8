using System.Diagnostics;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Reads;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>
/// Searches for requests that get past the meter (rule S12). It does not ask the meter: it takes the bytes that the
/// thread has allocated, and the CPU time that it has used.
/// </summary>
[Category(Tier.Slow)]
[NonParallelizable]
internal sealed class CostSearchTests
{
    /// <summary>Garbage counts too, and so do the key index and the records, which are in memory here.</summary>
    private const long MaxAllocatedBytes = 8 * WorkBudget.DefaultBytes;

    /// <summary>No measure of speed: a request that escapes the meter takes minutes.</summary>
    private static readonly TimeSpan MaxCpu = TimeSpan.FromSeconds(5);

    private static IEnumerable<int> Seeds => Enumerable.Range(1, TestRun.Rounds);

    [TestCaseSource(nameof(Seeds))]
    public void No_request_takes_time_or_memory_beyond_its_budget(int seed)
    {
        CostlyRequests requests = new(new Random(seed), keys: 400_000);
        using Member member = new();
        foreach (Command command in requests.State())
        {
            Assert.That(member.Apply(CommandWriter.Encode(command), wantsResult: false).Outcome.Code, Is.Zero);
        }

        requests.Revision = member.Machine.Revision;
        LocalReads reads = new(member.Machine);
        List<(TimeSpan Cpu, long Bytes)> costs = [];
        int refused = 0;
        List<TimeSpan> readCosts = [];
        foreach (Transaction read in Enumerable.Range(0, 30).Select(_ => requests.Read()).Concat(requests.IndexReads()))
        {
            readCosts.Add(Measure(() => reads.Transact(read with { MaxBytes = 16 << 20 }, out _)).Cpu);
            Assert.That(readCosts[^1], Is.LessThan(MaxCpu), $"read {readCosts.Count}");
        }

        TestContext.Out.WriteLine($"reads: at most {readCosts.Max().TotalMilliseconds:0} ms");
        for (int i = 0; i < 150; i++)
        {
            if (Propose(requests.Write(), reads) is { } payload)
            {
                Outcome outcome = default;
                costs.Add(Measure(() => outcome = member.Apply(payload, wantsResult: true).Outcome));
                refused += outcome.Code == (int)LoomErrorCode.RequestTooExpensive ? 1 : 0;
                Assert.That(costs[^1].Cpu, Is.LessThan(MaxCpu), $"write {i}");
                Assert.That(costs[^1].Bytes, Is.LessThan(MaxAllocatedBytes), $"write {i}");
            }
        }

        TestContext.Out.WriteLine(
            $"{refused} of {costs.Count} refused; at most {costs.Max(cost => cost.Cpu).TotalMilliseconds:0} ms and {costs.Max(cost => cost.Bytes) >> 20} MiB"
        );
        Assert.That(refused, Is.InRange(5, costs.Count - 5), "the draws lie on both sides of the budget");
    }

    /// <summary>
    /// One member builds responses, and the other does not.
    /// </summary>
    [Test]
    public void Replicas_count_the_same_work_to_the_byte()
    {
        CostlyRequests requests = new(new Random(1), keys: 2000);
        using Member responding = new();
        using Member silent = new();
        foreach (Command command in requests.State())
        {
            ApplyOnBoth(command);
        }

        requests.Revision = silent.Machine.Revision;
        for (int i = 0; i < 400; i++)
        {
            ApplyOnBoth(requests.Write());
        }

        void ApplyOnBoth(Command command)
        {
            byte[] payload = CommandWriter.Encode(command with { Budget = new WorkBudget(1 << 20) });
            ApplyResult one = responding.Apply(payload, wantsResult: true);
            ApplyResult other = silent.Apply(payload, wantsResult: false);
            Assert.That((one.Outcome, one.Hash), Is.EqualTo((other.Outcome, other.Hash)));

            // Beyond the budget, only the refusal counts.
            long beyond = (1 << 20) + 1;
            Assert.That(
                Math.Min(beyond, responding.Machine.LastWork),
                Is.EqualTo(Math.Min(beyond, silent.Machine.LastWork))
            );
        }
    }

    /// <summary>Returns the log entry of a command, or null if its proposer refuses it.</summary>
    private static byte[]? Propose(Command command, LocalReads reads)
    {
        byte[]? payload = null;
        (TimeSpan cpu, _) = Measure(() =>
        {
            _ = reads.ReadBeforeProposal(command, WorkBudget.DefaultBytes);
            payload = CommandWriter.Encode(command);
        });
        Assert.That(cpu, Is.LessThan(MaxCpu));
        return payload?.Length <= new LoomOptions().MaxRequestBytes ? payload : null;
    }

    private static (TimeSpan Cpu, long Bytes) Measure(Action work)
    {
        TimeSpan cpu = ThreadCpu();
        long bytes = GC.GetAllocatedBytesForCurrentThread();
        try
        {
            work();
        }
        catch (LoomException refusal)
            when (refusal.Code is LoomErrorCode.RequestTooExpensive or LoomErrorCode.ResponseTooLarge)
        {
            // What the refusal has cost counts as well.
        }

        return (ThreadCpu() - cpu, GC.GetAllocatedBytesForCurrentThread() - bytes);
    }

    private static TimeSpan ThreadCpu()
    {
        using Process process = Process.GetCurrentProcess();
        if (!OperatingSystem.IsLinux())
        {
            return process.UserProcessorTime;
        }

        string id = Path.GetFileName(new DirectoryInfo("/proc/thread-self").LinkTarget!);
        return process.Threads.Cast<ProcessThread>().Single(thread => $"{thread.Id}" == id).UserProcessorTime;
    }

    private sealed class Member : IDisposable
    {
        private long index;

        public Member() => Machine.Open(default);

        public LoomStateMachine Machine { get; } = new(new KeyIndex(), new MemoryRecordStore());

        public ApplyResult Apply(byte[] payload, bool wantsResult)
        {
            ApplyResult[] results = new ApplyResult[1];
            Assert.That(Machine.TryReserve([payload], out _), Is.True);
            Machine.ApplyBatch([new CommittedEntry(++index, 1, 1, EntryKind.Command, payload, wantsResult)], results);
            return results[0];
        }

        public void Dispose() => Machine.Dispose();
    }
}
