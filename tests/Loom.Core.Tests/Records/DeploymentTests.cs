using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Three servers count in the same records, while one after the other gets another build. Each build counts in all
/// members that it knows. In the end each member must hold the number of its acknowledged updates.
/// </summary>
[OnEachStore]
internal sealed class DeploymentTests
{
    private const int Keys = 4;
    private const int Servers = 3;
    private const int Rounds = 6;

    private long updates;
    private long updatesOfNewMembers;

    private enum Build
    {
        First,
        MoreMembers,
        ReadsVersion2,
        WritesVersion2,
    }

    /// <summary>The runs on all kinds of store share this object.</summary>
    [SetUp]
    public void ResetCounts()
    {
        updates = 0;
        updatesOfNewMembers = 0;
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Deployments_forth_and_back_under_load_lose_no_field()
    {
        ILoomStore store = SuiteStore.Open();
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(2));
        LoomMap<int, Old> oldest = new(store, "m");
        await using IAsyncEnumerator<LoomChangeSet<int, Old>> watch = oldest
            .WatchAsync(limit.Token)
            .GetAsyncEnumerator();
        for (int key = 0; key < Keys; key++)
        {
            await oldest.PutAsync(key, new Old(0, new(0), new() { ["a"] = new(0) }, [new(-1)]));
        }

        Build[] running = new Build[Servers];
        await DeployAsync(store, running, Build.MoreMembers, Build.First, Build.MoreMembers);
        await DeployAsync(store, running, Build.ReadsVersion2, Build.MoreMembers, Build.First, Build.ReadsVersion2);
        for (long changes = Keys + updates; changes > 0; changes -= watch.Current.Changes.Count)
        {
            Assert.That(await watch.MoveNextAsync(), "the watch of the oldest build goes on");
        }

        await DeployAsync(store, running, Build.WritesVersion2, Build.ReadsVersion2, Build.WritesVersion2);
        Renamed[] all = [.. (await Second(store, keepsWriting: false).ToPageAsync(Keys)).Items];
        Assert.That(all.Sum(one => one.Total), Is.EqualTo(updates));
        Assert.That(
            new[]
            {
                all.Sum(one => one.Added),
                all.Sum(one => one.Main.Added),
                all.Sum(one => one.Named["a"].Added),
                all.Sum(one => one.List[^1].Added),
            },
            Is.All.EqualTo(updatesOfNewMembers)
        );
        Assert.That(all.Sum(one => one.List.Length - 1), Is.EqualTo(updates - updatesOfNewMembers));
    }

    private static LoomMap<int, Renamed> Second(ILoomStore store, bool keepsWriting)
    {
        ILoomSerializer<Wider> first = LoomSerializer.Json<Wider>();
        LoomMap<int, Renamed> map = new(store, "m");
        map.SetVersion(2, (_, bytes) => Upgrade(first.Deserialize(bytes)));
        if (keepsWriting)
        {
            map.KeepWritingVersion(1, first, Downgrade);
        }

        return map;
    }

    private static Renamed Upgrade(Wider one) => new(one.Count, one.Main, one.Named, one.List, one.Added);

    private static Wider Downgrade(Renamed one) => new(one.Total, one.Main, one.Named, one.List, one.Added);

    private static Old Count(Old one) =>
        new(
            one.Count + 1,
            new(one.Main.Count + 1),
            new() { ["a"] = new(one.Named["a"].Count + 1) },
            [new(-2 - one.Count), .. one.List]
        );

    private static Wider Count(Wider one) =>
        new(
            one.Count + 1,
            one.Main.Next(),
            new() { ["a"] = one.Named["a"].Next() },
            [.. one.List[..^1], one.List[^1] with { Added = one.List[^1].Added + 1 }],
            one.Added + 1
        );

    private static async Task LoadAsync<T>(ILoomStore store, LoomMap<int, T> map, Func<T, T> count)
    {
        for (int round = 0; round < Rounds; round++)
        {
            int key = Random.Shared.Next(Keys);
            if (round % 3 == 0)
            {
                await map.UpdateAsync(key, old => count(old!));
            }
            else if (round % 3 == 1)
            {
                await store.CommitAsync(async t => t.Put(map, key, count((await t.GetAsync(map, key))!)));
            }
            else
            {
                LoomRecord<int, T> old;
                do
                {
                    old = (await map.WithKeys().ToPageAsync(Keys)).Items[key];
                } while (await map.PutIfUnchangedAsync(key, count(old.Value), old.Revision) is null);
            }
        }
    }

    private async Task DeployAsync(ILoomStore store, Build[] running, params Build[] builds)
    {
        foreach (Build build in builds)
        {
            for (int server = 0; server < Servers; server++)
            {
                running[server] = build;
                await Task.WhenAll(running.Select(one => Task.Run(() => ServeAsync(store, one))));
                updates += Servers * Rounds;
                updatesOfNewMembers += running.Count(one => one != Build.First) * Rounds;
            }
        }
    }

    private static Task ServeAsync(ILoomStore shared, Build build)
    {
        ILoomReplica store = OtherProcess.Of(shared, _ => Thread.Yield());
        return build switch
        {
            Build.First => LoadAsync(store, store.Map<int, Old>("m"), Count),
            Build.MoreMembers => LoadAsync(store, store.Map<int, Wider>("m"), Count),
            _ => LoadAsync(store, Second(store, build == Build.ReadsVersion2), old => Upgrade(Count(Downgrade(old)))),
        };
    }

    private sealed record OldPart(int Count);

    private sealed record Old(int Count, OldPart Main, Dictionary<string, OldPart> Named, OldPart[] List);

    private sealed record Part(int Count, int Added = 0)
    {
        public Part Next() => new(Count + 1, Added + 1);
    }

    private sealed record Wider(int Count, Part Main, Dictionary<string, Part> Named, Part[] List, int Added = 0);

    private sealed record Renamed(int Total, Part Main, Dictionary<string, Part> Named, Part[] List, int Added);
}
