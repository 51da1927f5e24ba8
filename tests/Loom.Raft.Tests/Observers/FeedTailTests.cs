using Loom.Raft.Observers;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging.Abstractions;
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
    public void FiftyObserversShareOneCaptureUntilTheTailHasPassedIt()
    {
        (FeedTail tail, long now) = (new(), 0);
        Capturing member = new(tail);
        SharedCaptures captures = new(tail, member, () => now, NullLogger.Instance);
        tail.Restart(5);
        Assert.That(captures.Join(0), Is.Null);
        SharedCapture[] joined = [.. Enumerable.Range(0, 50).Select(_ => captures.Join(0)!)];
        Assert.That(member.States.Select(state => state.At.Index), Is.EqualTo(new long[] { 5 }));

        Assert.That(JoinAt(9)?.Index, Is.EqualTo(9));
        Assert.That(JoinAt(12), Is.Null, "two are held");
        Assert.That(member.States.Select(state => state.IsDisposed), Is.All.False);

        Array.ForEach(joined, captures.Leave);
        Assert.That(JoinAt(12)?.Index, Is.EqualTo(12));
        Assert.That(member.States.Where(state => state.IsDisposed), Is.EqualTo(member.States[..1]));

        SharedCapture? JoinAt(long index)
        {
            tail.Restart(index);
            now += 1_000_000_000;
            return captures.Join(0) ?? captures.Join(0);
        }
    }

    private static Entry Entry(long index) => new(index, 1, EntryKind.Command, 0, new byte[100]);

    private sealed class Capturing(FeedTail tail) : IFeedMember
    {
        public List<State> States { get; } = [];

        public RaftNodeStatus Status => throw new NotSupportedException();

        public Configuration Configuration => throw new NotSupportedException();

        public Raft.Model.Lineage Lineage => throw new NotSupportedException();

        public bool IsBusy => false;

        public void Capture(Action<CapturedSnapshot?> done)
        {
            States.Add(new State(new(tail.LastIndex, 1, default)));
            done(new CapturedSnapshot(null!, States[^1]));
        }

        public string? RefusalOf(PeerHello observer, PolledConnection connection) => null;

        public void ReadIndex(bool mayUseLease, Action<long> done) => throw new NotSupportedException();

        public void Relay(RelayRequested request, long bytes) => throw new NotSupportedException();
    }

    private sealed class State(StatePosition at) : IStateSnapshot
    {
        public StatePosition At => at;

        public bool IsDisposed { get; private set; }

        public ReadOnlyMemory<byte> Header => default;

        public long EstimatedBytes => 0;

        public StateChunk? Read(ReadOnlyMemory<byte> after, int maxBytes) => null;

        public void Dispose() => IsDisposed = true;
    }
}
