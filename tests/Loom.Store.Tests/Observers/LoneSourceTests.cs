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
