using System.Runtime.CompilerServices;

namespace Loom.Store.Records;

/// <summary>
/// Lets the callers of one replica change a key one after the other. Side by side they would all read the same
/// revision, and all but one would lose. The queue saves work only: conditions in the store make the writes safe.
/// </summary>
internal sealed class KeyedLock
{
    public const int MaxCallers = 10_000;

    private static readonly ConditionalWeakTable<object, KeyedLock> OfReplicas = [];

    private readonly Lock gate = new();
    private readonly Dictionary<string, Line> lines = [];

    /// <summary>Keys for which a caller holds a turn or waits.</summary>
    public int Count
    {
        get
        {
            lock (gate)
            {
                return lines.Count;
            }
        }
    }

    /// <summary>A server makes a view (<see cref="ILoomStore.As"/>) for each request. All share one queue.</summary>
    public static KeyedLock Of(ILoomStore store) => OfReplicas.GetValue(store.Shared, static _ => new KeyedLock());

    /// <summary>Waits for the turn, in the order of the calls. The caller must <see cref="Leave"/> afterwards.</summary>
    /// <returns>Whether another caller was before this one.</returns>
    /// <exception cref="LoomException">Overloaded: the queue is full, or the timeout has run out.</exception>
    public async ValueTask<bool> EnterAsync(string key, TimeSpan timeout, CancellationToken ct)
    {
        Line line = Join(key, out bool waits);
        bool entered = false;
        try
        {
            entered = await line.Turn.WaitAsync(timeout, ct).ConfigureAwait(false);
            return entered ? waits : throw TypedErrors.NoTurn(key);
        }
        finally
        {
            if (!entered)
            {
                Quit(key);
            }
        }
    }

    public void Leave(string key) => Quit(key).Turn.Release();

    private Line Join(string key, out bool waits)
    {
        lock (gate)
        {
            if (!lines.TryGetValue(key, out Line? line))
            {
                lines[key] = line = new Line(new SemaphoreSlim(1));
            }

            if (line.Callers == MaxCallers)
            {
                throw TypedErrors.QueueFull(key, MaxCallers);
            }

            waits = line.Callers++ > 0;
            return line;
        }
    }

    private Line Quit(string key)
    {
        lock (gate)
        {
            Line line = lines[key];
            if (--line.Callers == 0)
            {
                lines.Remove(key);
            }

            return line;
        }
    }

    private sealed class Line(SemaphoreSlim turn)
    {
        public SemaphoreSlim Turn => turn;

        public int Callers { get; set; }
    }
}
