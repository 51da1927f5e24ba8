namespace Loom.Raft.Model;

/// <summary>An entry that the holder of a read lease has received, and has not applied yet. Any thread reads it.</summary>
internal sealed class PendingEntry(long index, bool isCommand, ReadOnlyMemory<byte> payload, PendingEntry? previous)
{
    private volatile PendingEntry? previous = previous;
    private volatile object? summary;

    public long Index { get; } = index;

    /// <summary>False: the state machine does not get this entry.</summary>
    public bool IsCommand { get; } = isCommand;

    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>The entry before it; null: that one is no longer kept.</summary>
    public PendingEntry? Previous
    {
        get => previous;
        set => previous = value;
    }

    /// <summary>What the first reader has made of the payload, for the later ones. The loop never decodes a command.</summary>
    public object? Summary
    {
        get => summary;
        set => summary = value;
    }
}
