using Loom.Store.Typed;

namespace Loom.Store;

/// <summary>Settings of a <see cref="LoomMap{TKey, TValue}"/>. The map copies them. Processes may differ in them.</summary>
public sealed class LoomMapOptions
{
    /// <summary>
    /// A value with more bytes is stored in chunks of this size. Default 1 MiB; from 256 bytes to 8 MiB. Keep it below
    /// <see cref="LoomOptions.MaxRequestBytes"/>, with room for keys. A value has at most 64 chunks and 32 MiB.
    /// </summary>
    public int ChunkBytes { get; set; } = 1 << 20;

    /// <summary>
    /// How long a write may wait behind other callers and try again after conflicts. Default 30 s; more than 0, at most
    /// a day. It never ends an attempt that is under way.
    /// </summary>
    public TimeSpan Timeout { get; set; } = Attempts.DefaultTimeout;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(ChunkBytes, 256);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ChunkBytes, 8 << 20);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(Timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Timeout, TimeSpan.FromDays(1));
    }
}
