using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Subscriptions;

/// <summary>Goal: a target that has changes which the cluster has lost gets a new copy. Method: a real store on a disk.</summary>
[Category(Tier.Slow)]
internal sealed class LostWritesTests
{
    private string root = "";

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-subscription-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task The_disks_go_back_while_it_is_stopped_and_the_new_history_passes_its_revision()
    {
        Mirror<int> target = new();
        await WriteAsync("data", 0, 20, target);
        MemberFiles.Copy(Path.Combine(root, "data"), Path.Combine(root, "older"));
        await WriteAsync("data", 20, 20, target);
        Assert.That(target.Copies, Has.Length.EqualTo(1), "a plain restart needs no copy");

        Directory.Delete(Path.Combine(root, "data"), recursive: true);
        Directory.Move(Path.Combine(root, "older"), Path.Combine(root, "data"));
        await WriteAsync("data", 100, 200, target: null);
        await WriteAsync("data", 0, 0, target);

        Assert.That(target.Copies[^1], Does.Contain("set back to an older copy"));
    }

    [Test]
    public async Task A_restore_is_noticed_also_by_a_target_without_a_position(
        [Values(0, LoomBackup.DefaultRevisionBump)] long bump
    )
    {
        Mirror<int> target = new() { KeepsPosition = false };
        await WriteAsync("data", 0, 20, target);
        string backup = Path.Combine(root, "backup");
        await using (LoomStore store = await LoomStore.OpenAsync(At("data")))
        {
            await using Stream archive = await store.Maintenance.OpenBackupAsync();
            await LoomBackup.SaveAsync(archive, backup);
        }

        await WriteAsync("data", 20, 20, target);
        await LoomBackup.RestoreAsync(backup, At("restored"), new LoomRestoreOptions { RevisionBump = bump });
        await WriteAsync("restored", 0, 0, target);

        Assert.That(target.Copies[^1], Does.Contain("was restored"));
    }

    private LoomOptions At(string directory) => new() { DataDirectory = Path.Combine(root, directory) };

    /// <summary>Opens the store, puts records, and waits until the target equals the map.</summary>
    private async Task WriteAsync(string directory, int first, int count, Mirror<int>? target)
    {
        await using LoomStore store = await LoomStore.OpenAsync(At(directory));
        await store.Maintenance.ResumeAfterRestoreAsync();
        LoomMap<int, int> map = store.Map<int, int>("m");
        await using IAsyncDisposable? running = target?.Run(map);
        foreach (int key in Enumerable.Range(first, count))
        {
            await map.PutAsync(key, key);
        }

        await (target?.EqualsAsync(map) ?? Task.CompletedTask);
    }
}
