using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Tests.Rules;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Observers;

/// <summary>Goal: an observer that drops history by itself applies each entry as the members do (S10).</summary>
internal sealed class OwnHistoryTests
{
    [Test]
    [Category(Tier.Slow)]
    public void Dropped_and_skipped_history_changes_no_outcome_and_no_hash([Range(1, 3)] int seed)
    {
        Random random = new(seed);
        using LoomStateMachine member = Open(skipsHistory: false);
        using LoomStateMachine observer = Open(skipsHistory: true);
        using LoomStateMachine restored = Open(skipsHistory: false);
        int withoutResponse = 0;
        int withoutRoom = 0;
        for (int index = 1; index <= 2000; index++)
        {
            Command command = Draw(random, member.Current.View);
            long room = observer.Current.WrittenBytes + random.Next(2000);
            byte[] payload = CommandWriter.Write(command, 0, new WorkBudget(WorkBudget.DefaultBytes, room)).ToArray();
            ApplyResult expected = Apply(member, index, payload);
            ApplyResult own = Apply(observer, index, payload);

            Assert.That(
                (own.Outcome, own.Hash, observer.LastWork),
                Is.EqualTo((expected.Outcome, expected.Hash, member.LastWork))
            );
            withoutResponse += own.Result is OutcomeUnknownException ? 1 : 0;
            withoutRoom += own.Outcome.Code == (int)LoomErrorCode.NoSpace ? 1 : 0;
            if (index % 50 == 0)
            {
                Copy(member, observer);
                Assert.That(observer.Current.CompactRevision, Is.EqualTo(member.Revision));
            }
            else if (random.Next(10) == 0)
            {
                observer.DropHistory(observer.Revision - random.Next(3));

                // A backup of the observer must still pass the checks of an installation.
                Copy(observer, restored);
            }
        }

        Assert.That(new[] { withoutResponse, withoutRoom }, Is.All.Positive, "both cases were met");
        member.DropHistory(member.Revision);
        Assert.That(observer.Content, Is.EqualTo(member.Content));
    }

    private static Command Draw(Random random, ReadView state)
    {
        byte[] key = [(byte)'k', (byte)random.Next(8)];
        RangeQuery old = new(KeyRange.All) { Revision = new(Math.Max(1, state.Revision - random.Next(30))) };
        return random.Next(10) switch
        {
            0 => new DeleteCommand(new DeleteOperation(KeyRange.Single(key))),
            1 or 2 => new TransactionCommand(new([], [new PutOperation(key, key), new RangeOperation(old)], [])),
            _ => IndexReplicaTests.Draw(random, state),
        };
    }

    private static LoomStateMachine Open(bool skipsHistory)
    {
        LoomStateMachine machine = new(new KeyIndex(), () => new MemoryRecordStore())
        {
            Room = new PlannedRoom(new(SkipsHistory: skipsHistory)),
        };
        machine.Open(default);
        return machine;
    }

    private static ApplyResult Apply(LoomStateMachine machine, long index, byte[] payload)
    {
        ApplyResult[] results = new ApplyResult[1];
        machine.ApplyBatch([new CommittedEntry(index, 1, index, EntryKind.Command, payload, true)], results);
        return results[0];
    }

    private static void Copy(LoomStateMachine source, LoomStateMachine target)
    {
        using IStateSnapshot snapshot = source.CaptureSnapshot(new StatePosition(1, 1, default));
        using IStateInstallation installation = target.BeginInstall(snapshot.At, snapshot.Header);
        for (
            StateChunk? chunk = snapshot.Read(default, 4096);
            chunk is not null;
            chunk = snapshot.Read(chunk.Cursor, 4096)
        )
        {
            installation.Write(chunk);
        }

        installation.Complete();
        target.Switch(installation);
    }
}
