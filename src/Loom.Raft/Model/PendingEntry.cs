namespace Loom.Raft.Model;

/// <summary>
/// An entry that the holder of a read lease has received but not applied yet. A read walks back through the chain of
/// these entries to find the newest one that it must wait for. Any thread may read it.
/// </summary>
internal sealed class PendingEntry(long index, bool isCommand, ReadOnlyMemory<byte> payload, PendingEntry? previous)
{
    private volatile PendingEntry? previous = previous;
    private volatile object? summary;

    public long Index { get; } = index;

    /// <summary>True if the entry is a command. The state machine gets no other entries.</summary>
    public bool IsCommand { get; } = isCommand;

    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>The entry before this one, or null if that is no longer kept.</summary>
    public PendingEntry? Previous
    {
        get => previous;
        set => previous = value;
    }

    /// <summary>
    /// A cache for what the first reader has decoded from the payload, so that later readers need not decode it again.
    /// The consensus loop itself never decodes a command.
    /// </summary>
    public object? Summary
    {
        get => summary;
        set => summary = value;
    }
}
