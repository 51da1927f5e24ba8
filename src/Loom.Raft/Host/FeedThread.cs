using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Observers;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The one thread that sends entries and snapshots to all observers of a member. It starts with the first observer.
/// Other threads only post work to it, and never wait for it, so no observer can slow the member down (rule O6).
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The thread disposes of the poller when it ends.")]
internal sealed class FeedThread(HostContext context, FeedSource source)
{
    private const long LongestSleep = 60_000_000_000;
    private const long LevelMemory = 10_000_000_000;

    private readonly object gate = new();

    // The posted work. It is bounded by what each link may have in progress.
    private List<Action> posted = [];
    private List<Action> spare = [];
    private volatile SocketPoller? poller;
    private volatile int observers;
    private volatile int level;
    private long levelUntil = long.MinValue;
    private Thread? thread;
    private bool isClosed;

    /// <summary>The number of observers that this member feeds.</summary>
    public int Observers => observers;

    /// <inheritdoc cref="FeedSource.Clocks"/>
    public IReadOnlyList<Model.ObserverClock> Clocks => source.Clocks;

    /// <summary>
    /// The newest feature level that all observers speak, or int.MaxValue if there are none. An observer still counts
    /// for 10 s after it has left, because it may be switching sources.
    /// </summary>
    public int Level => context.Now() < Volatile.Read(ref levelUntil) ? level : int.MaxValue;

    public void Wake() => poller?.Wake();

    /// <summary>Queues work for this thread. Returns false, and drops the work, if the feed is closed.</summary>
    public bool Post(Action work)
    {
        lock (gate)
        {
            if (isClosed)
            {
                return false;
            }

            posted.Add(work);
        }

        Wake();
        return true;
    }

    /// <inheritdoc cref="FeedSource.FindLaggard"/>
    public Task<string?> FindLaggardAsync(long index)
    {
        TaskCompletionSource<string?> found = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Observers == 0 || !Post(() => found.SetResult(source.FindLaggard(index))))
        {
            found.SetResult(null);
        }

        return found.Task;
    }

    /// <summary>
    /// Takes over an observer's connection, and starts the thread if necessary. If it returns false, the caller still
    /// owns the wire.
    /// </summary>
    public bool TryAdd(ChannelWire wire, PeerHello observer)
    {
        try
        {
            lock (gate)
            {
                if (!isClosed && poller is null)
                {
                    poller = new SocketPoller();
                    thread = context.NewThread("loom feed", Run);
                    thread.Start();
                }
            }

            PolledConnection connection = new(wire);
            return Post(() => source.Add(connection, observer));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            context.PeerLog.LogWarning(RaftEvents.AcceptFailed, "Accepting an observer failed: {Error}", e.Message);
            return false;
        }
    }

    /// <summary>
    /// Disconnects all observers, which then choose other sources, and accepts no new ones. It does not wait.
    /// </summary>
    public void Close()
    {
        lock (gate)
        {
            isClosed = true;
        }

        Wake();
    }

    /// <summary>
    /// Waits for the thread to end after <see cref="Close"/>. Returns false if it is still reading a capture, so the
    /// state machine must stay open.
    /// </summary>
    public bool Join(TimeSpan limit) => thread?.Join(limit) != false;

    private void Run()
    {
        using SocketPoller waiting = poller!;
        try
        {
            while (RunPosted())
            {
                long dueAt = source.Step(waiting);
                Count();
                long now = context.Now();
                waiting.Wait(Math.Clamp(dueAt, now, now + LongestSleep) - now);
            }
        }
        finally
        {
            Close();
            _ = RunPosted();
            source.HangUpAll("this member closes");
            source.Captures.Sweep(closes: true);
            Count();
        }
    }

    /// <summary>
    /// Runs the actions that other threads have posted to this one. Returns false if the feed for observers is closed,
    /// so no more work will come.
    /// </summary>
    private bool RunPosted()
    {
        bool goesOn;
        lock (gate)
        {
            (posted, spare) = (spare, posted);
            goesOn = !isClosed;
        }

        spare.ForEach(static work => work());
        spare.Clear();
        return goesOn;
    }

    private void Count()
    {
        int lowest = int.MaxValue;
        for (int i = 0; i < source.Links.Count; i++)
        {
            lowest = Math.Min(lowest, source.Links[i].Observer.Speaks.Newest);
        }

        observers = source.Links.Count;
        if (lowest <= Level)
        {
            level = lowest;
            Volatile.Write(ref levelUntil, context.Now() + LevelMemory);
        }
    }
}
