namespace Loom.Core.Runtime;

/// <summary>
/// An asynchronous lock for each key. For example, it lets one caller reserve a block of ids while the other callers
/// wait for that block.
/// </summary>
/// <param name="timedOut">Creates the error for a caller that has waited too long for a key.</param>
/// <param name="queueFull">Creates the error for a caller that finds this many others waiting for a key.</param>
internal sealed class KeyedLock(Func<string, LoomException> timedOut, Func<string, int, LoomException> queueFull)
{
    public const int MaxCallers = 10_000;

    private readonly Lock gate = new();
    private readonly Dictionary<string, Line> lines = [];

    /// <summary>The number of keys whose lock is held or waited for.</summary>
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

    /// <summary>
    /// Waits for the lock of a key, in the order of the calls. The caller must call <see cref="Leave"/> afterwards.
    /// </summary>
    /// <exception cref="LoomException">Overloaded: the queue is full, or the timeout has run out.</exception>
    public async ValueTask EnterAsync(string key, TimeSpan timeout, CancellationToken ct)
    {
        Line line = Join(key);
        bool entered = false;
        try
        {
            entered = await line.Turn.WaitAsync(timeout, ct).ConfigureAwait(false);
            if (!entered)
            {
                throw timedOut(key);
            }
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

    private Line Join(string key)
    {
        lock (gate)
        {
            if (!lines.TryGetValue(key, out Line? line))
            {
                line = new Line(new SemaphoreSlim(1));
                lines[key] = line;
            }

            if (line.Callers == MaxCallers)
            {
                throw queueFull(key, MaxCallers);
            }

            line.Callers++;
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
