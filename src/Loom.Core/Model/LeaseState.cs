namespace Loom;

/// <summary>A lease as it is.</summary>
public sealed record LeaseState
{
    /// <summary>The current revision.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The lease's id.</summary>
    public required long Id { get; init; }

    /// <summary>There is such a lease; else the rest says nothing.</summary>
    public required bool Exists { get; init; }

    /// <summary>
    /// The time that it has left unless it is renewed, in whole seconds rounded down; zero: it may end at any moment. Exact
    /// on the leader; another member may be off by a second, and after a change of leader by more.
    /// </summary>
    public TimeSpan Remaining { get; init; }

    /// <summary>What each renewal gives it.</summary>
    public TimeSpan TimeToLive { get; init; }

    /// <summary>The keys that are deleted when it ends, in order, if they were asked for.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Keys { get; init; } = [];
}
