using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Observers.ObserverCalls;

namespace Loom.Store.Tests.Observers;

/// <summary>An observer of a cluster of one, before that member starts and after it has gone back in time.</summary>
[Category(Tier.Slow)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LoneSourceTests : IDisposable
{
    private readonly string root = Directory.CreateTempSubdirectory("loom-lone-").FullName;
    private readonly string url = $"http://127.0.0.1:{FreePorts.Take()}";

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task AnObserverServesNoLostValueBesideAMemberThatRunsOnAnOldCopyOfItsDisk()
    {
        await (await OpenMemberAsync("disk")).DisposeAsync();
        Copy("disk", "copy");
        await using LoomStore observer = await OpenObserverAsync();
        await using (await OpenMemberAsync("disk"))
        {
            for (int i = 0; i < 50; i++)
            {
                await RetryAsync(async () => await observer.PutAsync("key", "lost"));
            }
        }

        await using LoomStore member = await OpenMemberAsync("copy");
        await member.PutAsync("key", "acknowledged");

        // The old state has a higher index than any read index of this member, so it would pass each barrier.
        await Wait.UntilAsync(() =>
            observer.Status.Raft is { NoQuorum: true, Problem: { } problem }
            && problem.Contains("lacks writes", StringComparison.Ordinal)
        );
        await Assert.ThatAsync(
            async () => await observer.GetAsync<string>("key"),
            ErrorCode.IsThrown(LoomErrorCode.NoQuorum)
        );
    }

    [Test]
    public async Task AnObserverWithoutAStateTakesNoCallerForAKnownUser()
    {
        await using LoomStore observer = await OpenObserverAsync();

        foreach (LoomIdentity caller in (LoomIdentity[])[LoomIdentity.Anonymous, LoomIdentity.FromToken("guess.1")])
        {
            LoomException? refusal = await Assert.CatchAsync<LoomException>(async () =>
                await observer.As(caller).Auth.RequireUserAsync()
            );
            Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.NotInitialized));
        }

        Assert.That(await observer.Auth.RequireUserAsync(), Is.Null);
    }

    [Test]
    public async Task AWatchOfAnObserverWithoutAStateHasEachChangeAfterItsFirstCopy()
    {
        await using (LoomStore earlier = await OpenMemberAsync("disk"))
        {
            await earlier.PutAsync("key", "in the copy");
        }

        await using LoomStore observer = await OpenObserverAsync();
        await using IAsyncEnumerator<WatchBatch> waiting = observer.WatchAsync(KeyRange.All).GetAsyncEnumerator();
        Task<bool> moved = waiting.MoveNextAsync().AsTask();
        await using IAsyncEnumerator<WatchBatch> readLater = observer.WatchAsync(KeyRange.All).GetAsyncEnumerator();

        await using LoomStore member = await OpenMemberAsync("disk");
        await RetryAsync(async () => await observer.ReadBarrierAsync());
        Revision first = await member.PutAsync("key", "first");
        await member.PutAsync("key", "second");
        await observer.ReadBarrierAsync();
        await moved.WaitAsync(Wait.Timeout);
        await readLater.MoveNextAsync().AsTask().WaitAsync(Wait.Timeout);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(waiting.Current.Events[0].KeyValue.ModRevision, Is.EqualTo(first));
            Assert.That(readLater.Current.Events[0].KeyValue.ModRevision, Is.EqualTo(first));
        }
    }

    [Test]
    public async Task AnObserverKeepsTheLastCopyUntilAClusterHasItsData([Values] bool isDiskLost)
    {
        await using (LoomStore observer = await OpenObserverAsync())
        {
            await using LoomStore member = await OpenMemberAsync("disk");
            await RetryAsync(() => observer.PutAsync("key", "only here"));
        }

        string folder = Directory.GetDirectories(Path.Combine(root, "observer")).Single();
        await using (LoomStore member = await OpenMemberAsync(isDiskLost ? "empty" : "disk"))
        {
            await using LoomStore next = await OpenObserverAsync();
            await RetryAsync(() => next.PutAsync("other", 1));
        }

        Assert.That(Directory.Exists(folder), Is.EqualTo(isDiskLost));
        if (!isDiskLost)
        {
            return;
        }

        // The advice of the log and of docs/operate/observers.md.
        string backup = Path.Combine(root, "observer.backup");
        string restored = Path.Combine(root, "restored");
        CommandRun saved = await CommandRun.OfAsync("backup", "save", backup, "--observer-dir", folder);
        Assert.That(saved.Code, Is.Zero, saved.Error);
        CommandRun made = await CommandRun.OfAsync("backup", "restore", backup, "--data-dir", restored);
        Assert.That(made.Code, Is.Zero, made.Error);
        await using LoomStore copy = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = restored });
        Assert.That(await copy.GetAsync<string>("key"), Is.EqualTo("only here"));
    }

    private Task<LoomStore> OpenMemberAsync(string directory) =>
        LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = "m",
                DataDirectory = Path.Combine(root, directory),
                InitialCluster = [new InitialMember("m", "dc", MemberRole.Voter, [url])],
                RequestTimeout = TimeSpan.FromMinutes(1),
            }
        );

    private Task<LoomStore> OpenObserverAsync() =>
        LoomStore.OpenAsync(
            new LoomOptions
            {
                Seeds = [url],
                DataDirectory = Path.Combine(root, "observer"),
                RequestTimeout = TimeSpan.FromMinutes(1),
            }
        );

    private void Copy(string from, string to)
    {
        (from, to) = (Path.Combine(root, from), Path.Combine(root, to));
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }
}
