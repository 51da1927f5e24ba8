namespace Loom.Raft.Consensus;

/// <summary>
/// A SplitMix64 random generator, which returns the same numbers for the same seed on every runtime. All randomness in
/// the replica comes from one of these, so that the simulator can replay a run (rule T3).
/// </summary>
internal sealed class SeededRandom(ulong seed)
{
    private ulong state = seed;

    public ulong Next()
    {
        state += 0x9E3779B97F4A7C15;
        ulong z = state;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }

    /// <summary>
    /// Returns a uniformly distributed number that is at least 0 and less than <paramref name="bound"/>.
    /// </summary>
    public long Below(long bound) => (long)Math.BigMul(Next(), (ulong)bound, out _);
}
