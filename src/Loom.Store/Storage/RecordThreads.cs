namespace Loom.Store.Storage;

/// <summary>
/// A small pool of dedicated threads for blocking file work, which are started when they are first needed. With a limit
/// of one thread, work runs in the order in which it was posted.
/// </summary>
/// <remarks>
/// The queue has no limit of its own, because its users bound it: 64 reads for each waiting thread, one item for each
/// asynchronous read, and the pages that fit into the log's memory.
/// </remarks>
internal sealed class RecordThreads(string name, int limit, RecordErrors errors)
{
    private const int StackBytes = 512 * 1024;

    private readonly Queue<Action> queue = new();
    private readonly List<Thread> threads = [];
    private int idle;
    private bool stopping;

    public void Post(Action work)
    {
        lock (queue)
        {
            ObjectDisposedException.ThrowIf(stopping, this);
            queue.Enqueue(work);
            if (queue.Count > idle && threads.Count < limit)
            {
                Thread thread = new(Run, StackBytes) { IsBackground = true, Name = name };
                threads.Add(thread);
                thread.Start();
            }
            else
            {
                Monitor.Pulse(queue);
            }
        }
    }

    /// <summary>
    /// Finishes the queued work, and stops the threads. It waits only until a deadline, because the caller must not
    /// hang with the disk.
    /// </summary>
    /// <param name="untilTicks">The deadline, as a value of <see cref="Environment.TickCount64"/>.</param>
    /// <returns>False if a thread is still running. It is a background thread, and may still complete its
    /// write.</returns>
    public bool Stop(long untilTicks)
    {
        lock (queue)
        {
            stopping = true;
            Monitor.PulseAll(queue);
        }

        // No thread is added after "stopping" is set.
        bool ended = true;
        foreach (Thread thread in threads)
        {
            ended &= thread.Join((int)Math.Max(0, untilTicks - Environment.TickCount64));
        }

        return ended;
    }

    private void Run()
    {
        while (true)
        {
            Action work;
            lock (queue)
            {
                while (!queue.TryDequeue(out work!))
                {
                    if (stopping)
                    {
                        return;
                    }

                    idle++;
                    Monitor.Wait(queue);
                    idle--;
                }
            }

            try
            {
                work();
            }
            // FASTER has thrown from a completion callback. Its operation will never finish, so the replica must end.
            catch (Exception e)
            {
                errors.Report(e);
            }
        }
    }
}
