namespace Loom.Extensions.Caching;

/// <summary>
/// Runs the writes of one process to a key in the order of their calls. A Set first waits for its lease, and a Remove
/// would overtake it. A key has one write under way and one that waits. A newer write replaces the one that waits, and
/// both callers get its outcome. So a busy key builds no queue.
/// </summary>
internal sealed class KeyWrites
{
    private readonly Lock gate = new();
    private readonly Dictionary<string, Write> newest = [];

    /// <summary>Completes when this write has ended, or a later one that has replaced it.</summary>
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

        // Its outcome goes to the callers. The store's timeout bounds it.
        _ = SendAsync(key, own, before?.Ended.Task ?? Task.CompletedTask);
        return own.Ended.Task;
    }

    private async Task SendAsync(string key, Write own, Task before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Func<Task> send;
        lock (gate)
        {
            (send, own.Send) = (own.Send!, null);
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
        /// <summary>An async function, which throws only through its task. Null: it is under way.</summary>
        public Func<Task>? Send { get; set; }

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
