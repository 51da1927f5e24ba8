using System.Diagnostics.CodeAnalysis;
using Loom.Store.Model;

namespace Loom.Client.Calls;

/// <summary>
/// Numbers the writes of a client (P6). The floor is the lowest number that the client may still send. No number is
/// 1,024 above it, because a session keeps no more outcomes. The numbers go on from one session to the next.
/// </summary>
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

    /// <summary>The client sends this number no more, whether it knows the outcome or not.</summary>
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
