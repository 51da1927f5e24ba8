using CsCheck;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Reads;
using Loom.Store.Snapshots;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>
/// Goal: an import gives the source's state, wherever its steps are cut (I2). Method: random commands make a source.
/// Its records go in steps of random size, each twice. One target applies them all; the other is loaded anew from its
/// own snapshot after each step, as after a restart.
/// </summary>
internal sealed class ImportModelTests
{
    private const long Run = 7;

    [Test]
    [Category(Tier.Slow)]
    public void A_state_that_is_imported_in_steps_is_the_source_s_state() =>
        Gen.Select(ModelTests.Any.Array[1, 60], Gen.Int[1, 4], ModelTests.Range.Array[4])
            .Sample(Check, iter: TestRun.Samples(300), threads: 1);

    private static void Check(Command[] commands, int recordsPerStep, KeyRange[] ranges)
    {
        // Alarms are not imported, and one would stop the source's compactions.
        commands = [new PutCommand(new("a"u8.ToArray(), default)), .. commands.Where(one => one is not AlarmCommand)];
        NaiveStore model = new();
        using LoomStateMachine source = Open(),
            steady = Open(),
            restarted = Open();
        ApplyResult[] results = ModelTests.Apply(source, commands, 0, wantsResult: true);
        for (int i = 0; i < commands.Length; i++)
        {
            ModelTests.Same(commands[i], model, results[i]);
        }

        foreach (ImportStep step in StepsOf(source, recordsPerStep))
        {
            using IStateSnapshot earlier = Capture(steady);
            Command[] attempts = step is ImportFinish ? [step] : [step, step];
            ApplyResult[] here = ModelTests.Apply(steady, attempts, 0, wantsResult: false);
            ApplyResult[] there = ModelTests.Apply(restarted, attempts, 0, wantsResult: false);
            Assert.That(here.Select(result => result.Outcome.Code), Is.All.Zero);
            Assert.That(there.Select(result => result.Hash), Is.EqualTo(here.Select(result => result.Hash)));
            Assert.That(restarted.Content, Is.EqualTo(steady.Content));
            using IStateSnapshot own = Capture(restarted);
            Install(own, restarted);

            // A capture is read while later steps go on in its revision.
            using LoomStateMachine late = Open();
            Install(earlier, late);
        }

        foreach (LoomStateMachine target in (LoomStateMachine[])[steady, restarted])
        {
            Assert.That((target.Revision, target.Content), Is.EqualTo((source.Revision, source.Content)));
            Assert.That(new LocalReads(target).Hash(0).Hash, Is.EqualTo(new LocalReads(source).Hash(0).Hash));
            Assert.That(LeasesOf(target), Is.EqualTo(LeasesOf(source)));
            ModelTests.SameReads(model, target, ranges);
        }

        for (long revision = Math.Max(1, source.Current.CompactRevision + 1); revision <= source.Revision; revision++)
        {
            Command[] compact = [new CompactCommand(revision)];
            Array.ForEach([source, steady, restarted], one => ModelTests.Apply(one, compact, 0, wantsResult: false));
            Assert.That((steady.Content, restarted.Content), Is.EqualTo((source.Content, source.Content)));
        }
    }

    private static IEnumerable<ImportStep> StepsOf(LoomStateMachine source, int recordsPerStep)
    {
        long compacted = source.Current.CompactRevision;
        yield return new ImportBegin(Run, 1);
        foreach (ImportedRecord[] some in RecordsOf(source).OrderBy(one => (one.Main, one.Sub)).Chunk(recordsPerStep))
        {
            yield return new ImportRecords(Run, compacted, some);
        }

        yield return new ImportRecords(Run, compacted, []);
        yield return new ImportLeases(
            Run,
            source.ReadLeases(
                (table, _) => table.All().InOrder.Select(one => new ImportedLease(one.Id, one.GrantedSeconds)).ToArray()
            )
        );
        yield return new ImportFinish(Run, source.Revision, default);
    }

    private static IEnumerable<ImportedRecord> RecordsOf(LoomStateMachine source)
    {
        using IStateSnapshot snapshot = Capture(source);
        List<StateRecord> records = [];
        if (snapshot.Read(default, 1 << 20) is { } all)
        {
            StateChunkCodec.Decode(all, default, records);
        }

        foreach (StateRecord record in records)
        {
            KeyValue pair = RecordCodec.Read(record.At, record.Bytes);
            yield return new(
                record.At.Main,
                record.At.Sub,
                pair.Key,
                pair.Value,
                pair.CreateRevision.Number,
                pair.Version,
                pair.Lease.Number
            );
        }
    }

    private static string[] LeasesOf(LoomStateMachine machine) =>
        machine.ReadLeases(
            (table, _) =>
                table
                    .All()
                    .InOrder.OrderBy(one => one.Id)
                    .Select(one => $"{one.Id} {one.GrantedSeconds} {table.KeysOf(one.Id).Count}")
                    .ToArray()
        );

    private static IStateSnapshot Capture(LoomStateMachine machine) =>
        machine.CaptureSnapshot(new StatePosition(1, 1, default));

    /// <summary>The installation checks the sums against the records.</summary>
    private static void Install(IStateSnapshot snapshot, LoomStateMachine machine)
    {
        using IStateInstallation installation = machine.BeginInstall(snapshot.At, snapshot.Header);
        if (snapshot.Read(default, 1 << 20) is { } all)
        {
            installation.Write(all);
        }

        installation.Complete();
        machine.Switch(installation);
    }

    private static LoomStateMachine Open()
    {
        LoomStateMachine machine = new(new KeyIndex(), () => new MemoryRecordStore(), () => new MemoryRecordStore());
        machine.Open(default);
        return machine;
    }
}
