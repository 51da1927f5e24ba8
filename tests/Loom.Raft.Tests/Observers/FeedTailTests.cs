using Loom.Raft.Observers;
using Loom.Raft.Snapshots;
using Loom.Raft.Tests.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Observers;

/// <summary>What a source keeps for its observers.</summary>
internal sealed class FeedTailTests
{
    [Test]
    public void TheTailKeepsItsBoundAndGivesNoEntriesWithAGap()
    {
        FeedTail tail = new() { MostBytes = 10 * FeedTail.SizeOf([Entry(1)]) };
        for (long index = 1; index <= 100; index++)
        {
            tail.Add([Entry(index)], hash: (UInt128)index);
        }

        Assert.That(tail.After(89, long.MaxValue, default), Is.Null);
        FeedBatch batch = tail.After(90, 3 * FeedTail.SizeOf([Entry(1)]), default)!;
        Assert.That(batch.Entries.Select(entry => entry.Index), Is.EqualTo(new long[] { 91, 92, 93 }));
        Assert.That(batch.Hash, Is.EqualTo((UInt128)93));
        Assert.That(tail.After(100, long.MaxValue, default)!.Entries, Is.Empty);
    }

    [Test]
    public async Task FiftyObserversShareOneCaptureUntilTheTailHasPassedIt()
    {
        FeedTail tail = new();
        int released = 0;
        SharedCaptures captures = new(
            tail,
            _ => Task.FromResult(Capture(tail.LastIndex)),
            () => released++,
            static () => 0
        );
        tail.Restart(5);

        SharedCapture[] joined = await Task.WhenAll(
            Enumerable.Range(0, 50).Select(_ => captures.JoinAsync(0, default))
        );
        Assert.That(captures.Count, Is.EqualTo(1));

        tail.Restart(9);
        Assert.That((await captures.JoinAsync(0, default)).Index, Is.EqualTo(9));
        Assert.That(released, Is.Zero);
        Array.ForEach(joined, captures.Leave);
        captures.Sweep();
        Assert.That(released, Is.EqualTo(1));
    }

    private static Entry Entry(long index) => new(index, 1, EntryKind.Command, 0, new byte[100]);

    private static CapturedSnapshot Capture(long index) =>
        new(null!, new TallyMachine().CaptureSnapshot(new(index, 1, default)));
}
