using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>No number of large queries ends an application that embeds a member in a container of 1 GiB (rule X9).</summary>
[NonParallelizable]
internal sealed class QueryHeapTests
{
    public const string Role = "many-queries";

    private const int Records = 100_000;
    private const int Callers = 250;
    private const int Skipped = 40_000;

    [TestCase("open lists")]
    [TestCase("deep pages")]
    [Category(Tier.Full)]
    public async Task All_queries_finish_and_puts_continue(string kind)
    {
        using ProcessCluster cluster = new(["east"]);
        MemberProcess member = cluster.Members[0];
        string program = typeof(HolderProgram).Assembly.Location;

        member.Start(
            "env",
            $"DOTNET_GCHeapHardLimit={768 << 20:x}",
            "dotnet",
            program,
            Role,
            member.DataDirectory,
            kind
        );

        while (member.IsRunning)
        {
            string progress = member.Tail(1);
            await Wait.UntilAsync(() => !member.IsRunning || member.Tail(1) != progress);
        }

        Assert.That(await member.WaitForExitAsync(), Is.Zero, member.Tail());
        Assert.That(member.Tail(1), Does.Contain($"{Callers} right answers"));
    }

    /// <summary>Runs in a process of its own. It puts a key after each answer, while the other queries still run.</summary>
    internal static async Task RunApplicationAsync(string directory, string kind)
    {
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        LoomMap<Guid, User> users = store.Map<Guid, User>("users");
        await users.LoadAsync(
            Enumerable.Range(0, Records).Select(rank => new User($"user{rank}@example.org", rank, new('x', 450))),
            _ => Guid.NewGuid()
        );

        IEnumerable<Task<bool>> queries =
            kind == "open lists"
                ? await OpenListsAsync(users)
                : Enumerable.Range(0, Callers).Select(_ => Task.Run(() => IsDeepPageRightAsync(users)));
        int right = 0;
        await foreach (Task<bool> query in Task.WhenEach(queries))
        {
            right += await query ? 1 : 0;
            await store.PutAsync("answers", right);
            await Console.Out.WriteLineAsync($"{right} right answers");
        }
    }

    /// <summary>Opens all lists and reads into each, before any is read to its end.</summary>
    private static async Task<IEnumerable<Task<bool>>> OpenListsAsync(LoomMap<Guid, User> users)
    {
        const int FirstRows = 3000;
        List<IAsyncEnumerator<string>> lists = [];
        while (lists.Count < Callers)
        {
            lists.Add(users.Select(user => user.Email).GetAsyncEnumerator());
            await CountAsync(lists[^1], FirstRows);
            await Console.Out.WriteLineAsync($"{lists.Count} open lists");
        }

        return lists.Select(list =>
            Task.Run(async () =>
            {
                await using (list)
                {
                    return await CountAsync(list, int.MaxValue) == Records - FirstRows;
                }
            })
        );
    }

    private static async Task<int> CountAsync(IAsyncEnumerator<string> list, int limit)
    {
        int count = 0;
        while (count < limit && await list.MoveNextAsync())
        {
            // The lists share the cores, so none ends much before the others.
            if (++count % 10_000 == 0)
            {
                await Console.Out.WriteLineAsync($"list {list.GetHashCode()} is at row {count}");
            }
        }

        return count;
    }

    private static async Task<bool> IsDeepPageRightAsync(LoomMap<Guid, User> users)
    {
        List<User> page = await users.OrderBy(user => user.Rank).Skip(Skipped).Take(20).ToListAsync();
        return page.Select(user => user.Rank).SequenceEqual(Enumerable.Range(Skipped, 20));
    }

    internal sealed record User(string Email, int Rank, string Bio);
}
