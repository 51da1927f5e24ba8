using Loom.Raft.Model;
using Loom.TestSupport;

namespace Loom.Store.Tests.Reads;

/// <summary>
/// A leader, and the slowest holder of a read lease that G3 allows. The holder receives each write before it is
/// acknowledged, and applies it only when a read waits for it.
/// </summary>
internal sealed class LaggingHolder : IAsyncDisposable
{
    private readonly Lock gate = new();
    private readonly Queue<PendingEntry> received = new();
    private readonly ImmediateNode node;
    private PendingEntry? newest;

    public LaggingHolder()
    {
        Leader = ImmediateNode.OpenStore(out ImmediateNode leader);
        Holder = ImmediateNode.OpenStore(out node);
        (node.Leader, node.Awaited, leader.Applied) = (new MemberId(2), Apply, Receive);
    }

    public LoomStore Leader { get; }

    public LoomStore Holder { get; }

    public async ValueTask DisposeAsync()
    {
        await Leader.DisposeAsync();
        await Holder.DisposeAsync();
    }

    private void Receive(ReadOnlyMemory<byte> payload)
    {
        lock (gate)
        {
            newest = new PendingEntry((newest?.Index ?? 0) + 1, isCommand: true, payload, newest);
            received.Enqueue(newest);
            Publish();
        }
    }

    private void Apply(long last)
    {
        lock (gate)
        {
            while (received.TryPeek(out PendingEntry? entry) && entry.Index <= last)
            {
                node.ProposeAsync(received.Dequeue().Payload).AsTask().GetAwaiter().GetResult();
            }

            Publish();
        }
    }

    private void Publish() => node.Lease = new ReadLease(2, long.MaxValue, newest?.Index ?? 0, node.Proposals, newest);
}
