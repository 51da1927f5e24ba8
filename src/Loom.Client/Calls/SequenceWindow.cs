using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom.Client.Calls;

/// <summary>
/// Hands out the sequence numbers of a client's writes, by which the cluster recognizes a retry (rule P6).
/// </summary>
/// <remarks>The <i>floor</i> is the lowest number that the client may still send. A write waits if its number would be
/// 1,024 or more above the floor, because a session keeps only that many outcomes. The numbers continue from one
/// session to the next.</remarks>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class SequenceWindow
{
    private readonly SemaphoreSlim places = new(SessionLimits.Window);
    private readonly bool[] ended = new bool[SessionLimits.Window];
    private readonly Lock gate = new();
    private long floor = 1;
    private long next = 1;

    public async ValueTask<(long Sequence, long Floor)> TakeAsync(ClientCall call)
    {
        await call.EnterAsync(places).ConfigureAwait(false);
        lock (gate)
        {
            return (next++, floor);
        }
    }

    /// <summary>
    /// Records that the client will not send the write with this sequence number again, whether it knows the outcome or
    /// not. The lowest number in use (the floor) may then rise, which lets waiting writes start.
    /// </summary>
    public void End(long sequence)
    {
        int freed = 0;
        lock (gate)
        {
            ended[sequence % ended.Length] = true;
            for (; ended[floor % ended.Length]; floor++, freed++)
            {
                ended[floor % ended.Length] = false;
            }
        }

        if (freed > 0)
        {
            places.Release(freed);
        }
    }
}
