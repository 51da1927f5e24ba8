using System.Text.RegularExpressions;
using Loom.Jobs;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>
/// Goal: after the loss of all disks no empty cluster serves, and each way out that Loom advises works (N6). Method: real
/// stores on real disks, which get the options that the refusal names.
/// </summary>
[Category(Tier.Slow)]
internal sealed class LostDisksTests : BackupFolderTest
{
    [Test]
    public async Task Three_members_wait_and_then_come_back_with_data_users_leases_jobs_and_settings()
    {
        string advice = "";
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            // One voter that knows the place is enough.
            if (options.Name == "m0")
            {
                options.BackupDirectory = Folder;
            }

            options.PasswordCost = 4;
            options.ArchivePace = Fast;
            if (advice.Length > 0)
            {
                Follow(advice, options);
            }
        });
        long lease = await FillAsync(cluster[0]);
        ulong old = cluster[0].Status.Raft.ClusterId;
        await BackedUpAsync(cluster[0]);

        await LoseAsync(cluster, 0, 1, 2);
        advice = await ObstacleAsync(cluster[0]);
        LoomException? refusal = await Assert.ThrowsAsync<LoomException>(async () =>
            await cluster[1].PutAsync("a", "2")
        );
        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.NoQuorum));
        Assert.That(Archived().Select(name => name.Cluster), Has.All.EqualTo(old));

        await RestartAsync(cluster);
        await ServingAsync(cluster[2]);
        Assert.That(cluster[2].Get("held"u8.ToArray())!.Lease.Number, Is.EqualTo(lease));
        Assert.That((await new JobQueue(cluster[2], "mail").GetStatusAsync()).Waiting, Is.EqualTo(1));
        Assert.That((await cluster[2].Auth.AuthenticateAsync("root", "secret")).Text, Is.Not.Empty);
        Assert.That(
            cluster[2].Cluster.Settings.Select(one => one.Value),
            Is.SupersetOf((string[])["two-datacenters", "8GiB", "24h"])
        );
        await cluster[2].PutAsync("later", "1");
        await BackedUpAsync(cluster[0]);

        // The option stays behind. It neither keeps one emptied member out, nor brings the old data back to all.
        await LoseAsync(cluster, 1);
        await ServingAsync(cluster[1]);
        Assert.That(cluster[1].Get("later"u8.ToArray()), Is.Not.Null);
        await LoseAsync(cluster, 0, 1, 2);
        advice = await ObstacleAsync(cluster[0]);
        await RestartAsync(cluster);
        await ServingAsync(cluster[0]);
        Assert.That(cluster[0].Get("later"u8.ToArray()), Is.Not.Null);
    }

    [TestCase(false)]
    [TestCase(true, Category = Tier.Full)]
    public async Task One_emptied_member_joins_its_cluster(bool isRestored)
    {
        RecordedLog log = new(LogLevel.Error);
        LoomBackupFile? lost = isRestored ? await LoseAloneAsync(Options()) : null;
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            // Without later backups, the emptied member is restored once more.
            options.BackupDirectory = isRestored ? "" : Folder;
            options.BackupKeyFile = KeyFile;
            options.RestoreFrom = lost?.Path ?? "";
            options.ReplacesCluster = $"{lost?.ClusterId:x}";
            options.ArchivePace = Fast;
            options.LoggerFactory = log;
        });
        await ServingAsync(cluster[0]);
        await cluster[0].PutAsync("later", "1");
        await (isRestored ? Task.CompletedTask : BackedUpAsync(cluster[0]));

        await LoseAsync(cluster, 1);
        await ServingAsync(cluster[1]);
        Assert.That(cluster[1].Get("later"u8.ToArray()), Is.Not.Null);
        Assert.That(log.Lines, Has.None.Contain("forms no cluster"));
    }

    [Test]
    public async Task A_store_that_is_alone_opens_only_after_a_choice_and_an_old_choice_does_not_count()
    {
        LoomOptions options = Options();
        LoomBackupFile precious = await LoseAloneAsync(options);

        options.IgnoreBackupsOf = Advised(await RefusalAsync(options), "--ignore-backups-of").Split(',');
        LoomBackupFile second = await LoseAloneAsync(options, value: "second");
        Assert.That(
            await LoomBackup.ListAsync(Folder),
            Is.EqualTo(new[] { precious, second }).UsingPropertiesComparer()
        );

        Follow(await RefusalAsync(options), options);
        await using LoomStore restored = await LoomStore.OpenAsync(options);
        Assert.That(restored.Get("a"u8.ToArray())!.Value.ToArray(), Is.EqualTo("second"u8.ToArray()));
        await BackedUpAsync(restored);
    }

    [Test]
    public async Task A_place_that_cannot_be_seen_stops_an_empty_store_and_no_other()
    {
        LoomOptions options = Options();
        string backup = (await LoseAloneAsync(options)).Path;
        options.BackupDirectory = Path.Combine(Root, "share", "backups");
        Assert.That(await RefusalAsync(options), Does.Contain("cannot see whether").And.Contain("Mount it"));

        options.RestoreFrom = backup;
        await (await LoomStore.OpenAsync(options)).DisposeAsync();
        options.RestoreFrom = "";
        await using LoomStore again = await LoomStore.OpenAsync(options);
        Assert.That(again.Get("a"u8.ToArray()), Is.Not.Null);
    }

    [Test]
    public async Task A_cluster_that_formed_without_knowing_the_place_adds_no_backup_to_those_of_the_lost_one()
    {
        LoomOptions options = Options();
        await LoseAloneAsync(options);
        string[] before = Names();
        await using (
            LoomStore blind = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = options.DataDirectory })
        )
        {
            await blind.PutAsync("b", "1");
        }

        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            await Wait.UntilAsync(() => store.Status.Warnings.Count > 0);
            options.IgnoreBackupsOf = [Advised(store.Status.Warnings[0], "--ignore-backups-of")];
            Assert.That(Names(), Is.SubsetOf(before));
        }

        await using LoomStore chosen = await LoomStore.OpenAsync(options);
        await BackedUpAsync(chosen);
    }

    private static void Follow(string advice, LoomOptions options)
    {
        options.RestoreFrom = Advised(advice, "--restore-from");
        options.ReplacesCluster = Advised(advice, "--replaces");
    }

    private static string Advised(string text, string flag) =>
        Regex.Match(text, $@"{flag} (/\S+|[0-9a-f,]+)") is { Success: true } found
            ? found.Groups[1].Value
            : throw new AssertionException($"no {flag} in: {text}");

    private static async Task<long> FillAsync(LoomStore store)
    {
        await ServingAsync(store);
        await store.Cluster.ChangeSettingAsync("quota", "8GiB");
        await store.Cluster.ChangeSettingAsync("history", "24h");
        await store.Cluster.ChangeSettingAsync("placement-goal", "two-datacenters");
        await store.Auth.AddUserAsync("root", "secret");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.EnableAsync();
        await store.Leases.GrantAsync(TimeSpan.FromHours(1), id: new LeaseId(7));
        await store.PutAsync("held"u8.ToArray(), Secret, lease: new LeaseId(7));
        await new JobQueue(store, "mail").EnqueuePlainAsync(Secret);
        return 7;
    }

    private static Task<bool> ServingAsync(LoomStore store) =>
        Wait.UntilAsync(
            async () =>
            {
                try
                {
                    await store.GetAsync("a"u8.ToArray(), ReadConsistency.Linearizable);
                    return store.Status.Configuration.Members is { Count: 3 } all
                        && all.All(m => m.Role == MemberRole.Voter);
                }
                catch (LoomException)
                {
                    return false;
                }
            },
            serves => serves,
            _ => store.Status.Raft.Problem ?? "it does not serve"
        );

    private static async Task<string> ObstacleAsync(LoomStore store)
    {
        await Wait.UntilAsync(
            () => store.Status.Raft.Problem?.Contains("--restore-from", StringComparison.Ordinal) == true,
            () => $"{store.Status.Raft.Problem}"
        );
        return store.Status.Raft.Problem!;
    }

    private static async Task<string> RefusalAsync(LoomOptions options)
    {
        LoomException? refusal = await Assert.ThrowsAsync<LoomException>(async () =>
            await LoomStore.OpenAsync(options)
        );
        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.CannotOpen));
        return refusal.Message;
    }

    private static Task RestartAsync(InProcessCluster<LoomStore> cluster) => AgainAsync(cluster, [0, 1, 2], _ => { });

    private static async Task AgainAsync(InProcessCluster<LoomStore> cluster, int[] members, Action<int> between)
    {
        await Task.WhenAll(members.Select(cluster.StopAsync));
        Array.ForEach(members, between);
        await Task.WhenAll(members.Select(cluster.StartAsync));
    }

    private static Task LoseAsync(InProcessCluster<LoomStore> cluster, params int[] members) =>
        AgainAsync(cluster, members, member => Directory.Delete(cluster.DirectoryOf($"m{member}"), recursive: true));

    /// <summary>A store writes a key and a backup, and loses its directory.</summary>
    private async Task<LoomBackupFile> LoseAloneAsync(LoomOptions options, string value = "first")
    {
        ulong cluster;
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            await store.PutAsync("a", value);
            await BackedUpAsync(store);
            cluster = store.Status.Raft.ClusterId;
        }

        Directory.Delete(options.DataDirectory, recursive: true);
        return (await LoomBackup.ListAsync(Folder)).Last(file => file.ClusterId == cluster);
    }
}
