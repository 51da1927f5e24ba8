using System.Diagnostics.Metrics;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Backups;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Stores that take backups by themselves, on a real disk and by the real clock.</summary>
[Category(Tier.Slow)]
internal sealed class ScheduledBackupsTests : BackupFolderTest
{
    private const string LastSuccess = "loom.backup.last_success_timestamp";
    private const string Failures = "loom.backup.failures";

    [Test]
    public async Task A_host_takes_backups_from_its_configuration_and_a_store_is_restored_from_one()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(
            new Dictionary<string, string?>
            {
                ["Loom:DataDirectory"] = Options().DataDirectory,
                ["Loom:BackupSchedule"] = "* * * * * *",
                ["Loom:BackupDirectory"] = Folder,
                ["Loom:BackupKeyFile"] = KeyFile,
            }
        );
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        HashResult hash;
        using (IHost host = builder.Build())
        {
            await host.StartAsync();
            ILoomReplica store = host.Services.GetRequiredService<ILoomReplica>();
            await store.PutAsync("a"u8.ToArray(), Secret);
            for (int i = 0; i < 3; i++)
            {
                await store.PutAsync("large"u8.ToArray(), new byte[1 << 20]);
            }

            hash = await store.Maintenance.ComputeHashAsync();
            await Wait.UntilAsync(() => Scheduled().Any(name => name.Revision == hash.Revision.Number), "a backup");
            await host.StopAsync();
        }

        LoomOptions restored = Options("1h", "restored");
        await LoomBackup.RestoreAsync(
            (await LoomBackup.ListAsync(Folder))[^1].Path,
            restored,
            new LoomRestoreOptions { RevisionBump = 0 }
        );
        await using LoomStore again = await LoomStore.OpenAsync(restored);
        Assert.That(await again.Maintenance.ComputeHashAsync(), Is.EqualTo(hash));
        Assert.That(again.Get("a"u8.ToArray())!.Value.ToArray(), Is.EqualTo(Secret));
    }

    [Test]
    public async Task A_start_takes_a_backup_only_if_a_time_was_missed()
    {
        BackupName first = await RunUntilAsync(Options("24h"), count: 1);

        // Not missed: the metric comes from the folder. A second backup would have a later time.
        BackupName recent = Rename(first, TimeSpan.FromHours(1));
        await using (await LoomStore.OpenAsync(Options("24h")))
        {
            await Wait.UntilAsync(() => Metric(LastSuccess) > 0, "the metric");
            await Task.Delay(500);
            Assert.That(Metric(LastSuccess), Is.EqualTo(recent.Time.ToUnixTimeSeconds()));
            Assert.That(Names(), Is.EqualTo(new[] { recent.ToString() }));
        }

        _ = Rename(recent, TimeSpan.FromDays(5));
        Assert.That((await RunUntilAsync(Options("24h"), count: 2)).Time, Is.GreaterThanOrEqualTo(first.Time));
        Assert.That(Metric(LastSuccess), Is.Null, "the store is closed");
    }

    [TestCase(false)]
    [TestCase(true)]
    public async Task The_end_of_an_import_makes_a_backup_due(bool hasUser)
    {
        RecordedLog log = new(LogLevel.Information);
        LoomOptions options = Options("24h");
        (options.LoggerFactory, options.PasswordCost) = (log, 4);
        await using LoomStore store = ImmediateNode.OpenStore(out _, options);
        if (hasUser)
        {
            await store.Auth.AddUserAsync("root", "secret");
        }

        // Users are worth a backup, and a cluster that nothing was written to is not.
        store.Replica.Backups = ScheduledBackups.Start(store.Replica);
        await Wait.UntilAsync(() => Metric(LastSuccess) > 0, "the first attempt");
        Assert.That(Names(), Has.Length.EqualTo(hasUser ? 1 : 0));
        Assert.That(log.Lines, Has.None.Contain("has passed"));

        await store.Replica.ProposeAsync(new ImportBegin(1, 1), default);
        await store.Replica.ProposeAsync(new ImportRecords(1, 0, [new(2, 0, Secret, Secret, 2, 1)]), default);
        await store.Replica.ProposeAsync(new ImportFinish(1, 2, default), default);

        await Wait.UntilAsync(() => Scheduled().Any(name => name.Keys == 1), "a backup of the import");
        Assert.That(Metric(Failures), Is.Zero);
    }

    [Test]
    public async Task A_member_without_a_quorum_writes_no_backup_until_it_has_one()
    {
        RecordedLog errors = new(LogLevel.Error);
        LoomOptions options = Options("1s");
        options.LoggerFactory = errors;
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node, options);
        await store.PutAsync("a"u8.ToArray(), Secret);
        node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "none");
        store.Replica.Backups = ScheduledBackups.Start(store.Replica);

        await Wait.UntilAsync(() => Metric(Failures) > 0, "a failure");
        Assert.That(errors.Lines.First(), Does.Contain("cannot confirm"));
        Assert.That((Names().Length, Metric(LastSuccess)), Is.EqualTo((0, (long?)0)));

        node.Fault = null;
        await Wait.UntilAsync(() => Metric(LastSuccess) > 0, "a backup");
        Assert.That(Scheduled(), Is.Not.Empty);
    }

    /// <summary>A member that is behind waits in its barrier. It may lack the writes that are acknowledged meanwhile.</summary>
    [Test]
    public async Task The_time_of_a_backup_is_not_later_than_its_request_to_the_quorum()
    {
        FakeTimeProvider time = new();
        DateTimeOffset asked = time.GetUtcNow();
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        await using LoomStore store = new(new StoreReplica(node, machine, Options("24h"), time: time));
        await store.PutAsync("a"u8.ToArray(), Secret);
        node.Fault = _ =>
        {
            time.AdjustTime(time.GetUtcNow().AddSeconds(5));
            return null;
        };

        store.Replica.Backups = ScheduledBackups.Start(store.Replica);

        await Wait.UntilAsync(() => Metric(LastSuccess) > 0, "a backup");
        Assert.That(Scheduled().Single().Time, Is.EqualTo(asked));
    }

    [Test]
    public async Task A_folder_or_key_that_cannot_be_used_stops_only_the_backups()
    {
        await File.WriteAllTextAsync(Folder, "a file in the place of the folder");
        RecordedLog errors = new(LogLevel.Error);
        LoomOptions options = Options("1s");
        options.LoggerFactory = errors;
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("a"u8.ToArray(), Secret);
        await Wait.UntilAsync(() => Metric(Failures) > 0, "a failure");

        File.Move(KeyFile, KeyFile + ".away");
        await Wait.UntilAsync(
            () => errors.Lines.Any(line => line.Contains(KeyFile, StringComparison.Ordinal)),
            "the key"
        );
        File.Delete(Folder);
        long? failures = Metric(Failures);
        await Wait.UntilAsync(() => Metric(Failures) > failures + 1, "more failures");
        Assert.That(Names(), Is.Empty, "no backup is written without its key");
        await store.PutAsync("a"u8.ToArray(), Secret);

        File.Move(KeyFile + ".away", KeyFile);
        await Wait.UntilAsync(() => Scheduled().Length > 0, "a backup");
    }

    [Test]
    public async Task Without_a_schedule_there_are_no_metrics()
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Options().DataDirectory }
        );
        Assert.That(
            (Metric("loom.store.revision"), Metric(LastSuccess), Metric(Failures)),
            Is.EqualTo(((long?)1, (long?)null, (long?)null))
        );
    }

    /// <summary>Opens a store until the folder has so many backups. Returns the newest.</summary>
    private async Task<BackupName> RunUntilAsync(LoomOptions options, int count)
    {
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("a"u8.ToArray(), Secret);
        await Wait.UntilAsync(() => Scheduled().Length == count, "a backup");
        return Scheduled().MaxBy(name => name.Time)!;
    }

    private BackupName Rename(BackupName name, TimeSpan older)
    {
        BackupName renamed = name with { Time = name.Time - older };
        File.Move(Path.Combine(Folder, name.ToString()), Path.Combine(Folder, renamed.ToString()));
        return renamed;
    }

    /// <summary>Null: the store of this test has no such metric.</summary>
    private long? Metric(string name)
    {
        long? found = null;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (
                instrument.Name == name
                && instrument.Meter.Tags!.Any(tag => Equals(tag.Value, Options().DataDirectory))
            )
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => found = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return found;
    }
}
