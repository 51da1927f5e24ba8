using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Observers;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The one thread that feeds all observers of a member (O6). It starts with the first observer.
/// Other threads only leave it work, and never wait for it.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The thread disposes of the poller when it ends.")]
internal sealed class FeedThread(HostContext context, FeedSource source)
{
    private const long LongestSleep = 60_000_000_000;
    private const long LevelMemory = 10_000_000_000;

    private readonly object gate = new();

    // Bounded by what each link may have under way.
    private List<Action> posted = [];
    private List<Action> spare = [];
    private volatile SocketPoller? poller;
    private volatile int observers;
    private volatile int level;
    private long levelUntil = long.MinValue;
    private Thread? thread;
    private bool isClosed;

    /// <summary>How many observers the member feeds.</summary>
    public int Observers => observers;

    /// <inheritdoc cref="FeedSource.Clocks"/>
    public IReadOnlyList<Model.ObserverClock> Clocks => source.Clocks;

    /// <summary>The newest feature level that all of them speak. One that has just left may be between two sources.</summary>
    public int Level => context.Now() < Volatile.Read(ref levelUntil) ? level : int.MaxValue;

    public void Wake() => poller?.Wake();

    /// <summary>False: the thread has ended, and the work is dropped.</summary>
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

    /// <summary>False: the caller keeps the wire.</summary>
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

    /// <summary>The observers take other sources. No further one is fed. Never waits.</summary>
    public void Close()
    {
        lock (gate)
        {
            isClosed = true;
        }

        Wake();
    }

    /// <summary>After <see cref="Close"/>. False: a capture is still being read, so the machine must stay open.</summary>
    public bool Join(TimeSpan limit) => thread?.Join(limit) != false;

    private void Run()
    {
        using SocketPoller waiting = poller!;
        try
        {
            while (RunPosted())
            {
                long dueAt = source.Turn(waiting);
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

    /// <summary>False: no further work will come.</summary>
    private bool RunPosted()
    {
        bool goesOn;
        lock (gate)
        {
            (posted, spare, goesOn) = (spare, posted, !isClosed);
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
