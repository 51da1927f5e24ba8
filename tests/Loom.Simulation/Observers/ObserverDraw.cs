using Loom.Raft.Observers;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Observers;

/// <summary>What a seed draws for its observers. The default has none.</summary>
internal readonly record struct ObserverDraw
{
    /// <summary>Observers at the same time. A new one takes the place of each that ends.</summary>
    public int Count { get; init; }

    /// <summary>Clients that call observers, beside those of the members.</summary>
    public int Clients { get; init; }

    /// <summary>Clients that compete for one lock.</summary>
    public int LockUsers { get; init; }

    /// <summary>Mean time between faults that aim at observers, ns.</summary>
    public long FaultEvery { get; init; }

    /// <summary>What a source keeps. In most seeds it is so little that a short pause overruns it.</summary>
    public long TailBytes { get; init; }

    /// <summary>Bytes of one batch of the feed.</summary>
    public long BatchBytes { get; init; }

    /// <summary>Bytes that a connection holds before the source must wait, and that an observer keeps unapplied.</summary>
    public long WindowBytes { get; init; }

    /// <summary>Entries of one work of an observer's applier.</summary>
    public int ApplyEntries { get; init; }

    public static ObserverDraw Of(SimRandom random, long electionTimeout) =>
        new()
        {
            Count = (int)random.Between(1, 4),
            Clients = (int)random.Between(2, 5),
            LockUsers = random.Pick([0, 2, 3]),
            FaultEvery = random.Between(1, 8) * Math.Min(electionTimeout, 200 * Ns.Millisecond),
            TailBytes = random.Pick([2_000, 10_000, 100_000, FeedTail.FeedingBytes]),
            BatchBytes = random.Pick([1, 2_000, 256 << 10]),
            WindowBytes = random.Pick([4_000, 64_000, 4 << 20]),
            ApplyEntries = random.Pick([1, 8, 1024]),
        };
}
