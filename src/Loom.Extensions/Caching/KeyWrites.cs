namespace Loom.Extensions.Caching;

/// <summary>
/// Runs the writes of one process to a cache key in the order of their calls. Without it a Remove could overtake an
/// earlier Set, which first waits for its lease.
/// </summary>
/// <remarks>A key has at most one write under way and one that waits. A newer write replaces the waiting one, and both
/// callers get the newer write's outcome. So a busy key builds no queue.</remarks>
internal sealed class KeyWrites
{
    private readonly Lock gate = new();
    private readonly Dictionary<string, Write> newest = [];

    /// <summary>
    /// Queues a write to a key. The task completes when that write has ended, or a later one that has replaced it.
    /// </summary>
    public Task RunAsync(string key, Func<Task> send)
    {
        Write own = new() { Send = send };
        Write? before;
        lock (gate)
        {
            if (newest.TryGetValue(key, out before) && before.Send is not null)
            {
                before.Send = send;
                return before.Ended.Task;
            }

            newest[key] = own;
        }

        // This need not be awaited: the callers get its outcome through Ended, and the store's timeout bounds it.
        _ = SendAsync(key, own, before?.Ended.Task ?? Task.CompletedTask);
        return own.Ended.Task;
    }

    private async Task SendAsync(string key, Write own, Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Func<Task> send;
        lock (gate)
        {
            send = own.Send!;
            own.Send = null;
        }

        Task sent = send();
        await sent.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (gate)
        {
            if (newest[key] == own)
            {
                newest.Remove(key);
            }
        }

        own.Ended.SetFromTask(sent);
    }

    private sealed class Write
    {
        /// <summary>
        /// The async function that sends this queued write of a cache key to the store, and throws only through its
        /// task. It is null once the write is under way.
        /// </summary>
        public Func<Task>? Send { get; set; }

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
