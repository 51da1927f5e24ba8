using Loom.Store.Access;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Access;

/// <summary>What a flood of logins costs a member.</summary>
internal sealed class PasswordHashesTests
{
    private const int MaxWaiting = 1024;

    /// <summary>
    /// Goal: more than so many are refused at once, and places are given back, by those who give up, too. Method: all
    /// are begun before the first, which takes long, can end.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task No_more_than_1024_passwords_wait_and_who_gives_up_leaves_his_place()
    {
        PasswordHashes hashes = new(cost: 12);
        for (int round = 0; round < 2; round++)
        {
            using CancellationTokenSource stop = new();
            Task<bool>[] calls =
            [
                .. Enumerable
                    .Range(0, MaxWaiting + Math.Max(1, Environment.ProcessorCount / 2))
                    .Select(_ => hashes.VerifyAsync("secret", default, "", stop.Token).AsTask()),
            ];
            LoomException refused = (
                await Assert.ThrowsAsync<LoomException>(async () =>
                    await hashes.VerifyAsync("secret", default, "", default)
                )
            )!;
            Assert.That(
                (refused.Code, refused.Outcome),
                Is.EqualTo((LoomErrorCode.Overloaded, WriteOutcome.NotApplied))
            );
            await stop.CancelAsync();
            foreach (Task<bool> call in calls)
            {
                Assert.That(await EndAsync(call), Is.Not.True);
            }
        }
    }

    /// <summary>
    /// Goal: who asks does not learn from the time which users there are. Method: without a hash it takes at least half
    /// as long as with one; to say no at once takes a thousandth.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_password_of_nobody_takes_as_long_as_one_of_a_user()
    {
        PasswordHashes hashes = new(cost: 10);
        byte[] hash = await hashes.HashAsync("secret", default);
        Assert.That(await hashes.VerifyAsync("secret", hash, "", default), Is.True);
        Assert.That(
            await hashes.VerifyAsync("nobody's", default, "", default),
            Is.False,
            "not even with the decoy's own"
        );
        TimeSpan known = TimeSpan.MaxValue,
            unknown = TimeSpan.MaxValue;
        for (int i = 0; i < 5 || (i < 100 && unknown <= known / 2); i++)
        {
            // In turns: what else the machine does then slows down both. The shortest of many is what a hash costs.
            known = Shorter(known, await TimeAsync(hashes, hash));
            unknown = Shorter(unknown, await TimeAsync(hashes, default));
        }

        Assert.That(unknown, Is.GreaterThan(known / 2));
    }

    /// <summary>
    /// Goal: the member's other threads go first, and none of them becomes slow with it. Method: the system names each
    /// thread's priority, while a hash runs and after it.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_hash_yields_the_processor_to_all_other_threads()
    {
        if (!OperatingSystem.IsLinux())
        {
            TestRun.Lack("there are no thread priorities of Linux here");
        }

        int usual = Thread("/proc/self/task/" + Environment.ProcessId).Nice;
        PasswordHashes hashes = new(cost: 9);
        HashSet<string> yielding = [];

        // A busy machine gives such a thread little time, so the hash is short. One that ends unseen is repeated.
        await Wait.UntilAsync(async () =>
        {
            Task<bool> hash = hashes.VerifyAsync("secret", default, "", default).AsTask();
            while (yielding.Count == 0 && !hash.IsCompleted)
            {
                yielding.UnionWith(ThreadsNicerThan(usual));
                await Task.Delay(5);
            }

            Assert.That(await hash, Is.False);
            return yielding.Count > 0;
        });
        yielding.UnionWith(ThreadsNicerThan(usual));

        Assert.That(yielding, Is.EqualTo((string[])["loom password"]));
    }

    private static IEnumerable<string> ThreadsNicerThan(int nice) =>
        Directory
            .GetDirectories("/proc/self/task")
            .Select(Thread)
            .Where(thread => thread.Nice > nice)
            .Select(thread => thread.Name);

    private static (string Name, int Nice) Thread(string directory)
    {
        try
        {
            string stat = File.ReadAllText(directory + "/stat");
            int end = stat.LastIndexOf(')');
            return (
                stat[(stat.IndexOf('(', StringComparison.Ordinal) + 1)..end],
                int.Parse(stat[(end + 2)..].Split(' ')[16], System.Globalization.CultureInfo.InvariantCulture)
            );
        }
        catch (IOException)
        {
            // It has ended.
            return ("", int.MinValue);
        }
    }

    private static async Task<bool?> EndAsync(Task<bool> call)
    {
        try
        {
            return await call;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    private static async Task<TimeSpan> TimeAsync(PasswordHashes hashes, ReadOnlyMemory<byte> hash)
    {
        long began = System.Diagnostics.Stopwatch.GetTimestamp();
        Assert.That(await hashes.VerifyAsync("wrong", hash, "", default), Is.False);
        return System.Diagnostics.Stopwatch.GetElapsedTime(began);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
