using Loom.Simulation.Engine;

namespace Loom.Simulation.Network;

/// <summary>
/// One direction of a control channel with limited bandwidth. A message waits behind all earlier ones, as in a socket's
/// buffer, and a large one arrives in chunks (P5).
/// </summary>
internal sealed class NarrowLink(Scheduler scheduler, long bytesPerSecond)
{
    /// <summary>The product's chunks are larger, and so are its values.</summary>
    private const int ChunkBytes = 1024;

    private long freeAt;
    private int generation;

    /// <summary>Calls <paramref name="chunk"/> when a part of the message has passed, and <paramref name="whole"/> at its end.</summary>
    public void Send(int bytes, Action chunk, Action whole)
    {
        int sentIn = generation;
        freeAt = Math.Max(freeAt, scheduler.Now);
        for (int left = bytes; left > 0; left -= ChunkBytes)
        {
            freeAt += Math.Min(left, ChunkBytes) * Ns.Second / bytesPerSecond;
            Action passed = left > ChunkBytes ? chunk : whole;
            scheduler.At(freeAt, () =>
            {
                if (sentIn == generation)
                {
                    passed();
                }
            });
        }
    }

    /// <summary>Loses all that waits, because the sender has reset the connection.</summary>
    public void Reset()
    {
        generation++;
        freeAt = 0;
    }
}
