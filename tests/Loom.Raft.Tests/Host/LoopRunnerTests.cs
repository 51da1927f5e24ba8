using Loom.Platform;
using Loom.Raft.Host;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Real threads: what is checked here is what they do to each other.</summary>
public sealed class LoopRunnerTests
{
    private readonly Signal wake = new();
    private Inbox inbox = null!;
    private LoopRunner runner = null!;
    private volatile bool isStopping;
    private int running;
    private int overlaps;
    private long taken;

    [SetUp]
    public void Open()
    {
        inbox = new Inbox(wake);
        runner = new LoopRunner(wake, inbox);
        isStopping = false;
        taken = overlaps = running = 0;
    }

    /// <summary>
    /// Method: nothing is due by time, so an event that is left lying stays there.
    /// </summary>
    [Test]
    public void No_news_is_left_lying_and_no_two_steps_overlap()
    {
        const int Each = 50_000;
        Thread loop = StartLoop(Step);
        Thread[] others = [.. Enumerable.Range(0, 4).Select(i => new Thread(() => Bring(Each, wakes: i == 0)))];
        Array.ForEach(others, t => t.Start());
        Array.ForEach(others, t => t.Join());

        Assert.That(() => Interlocked.Read(ref taken), Is.EqualTo(4L * Each).After(60_000, 1));
        Stop(loop);
        Assert.That(overlaps, Is.Zero);
    }

    [Test]
    public void A_caller_wakes_the_loop_only_if_no_step_is_coming([Values] bool isStepComing)
    {
        Signal own = new();
        CallQueue entrance = new(own, new Inbox(own)) { IsStepComing = isStepComing };

        Assert.That(entrance.TryEnter(new HandOver(default), 0));
        Assert.That(own.Wait(0), Is.Not.EqualTo(isStepComing));
    }

    /// <summary>Method: the call comes in the last moment, when the promised step has emptied the inbox already.</summary>
    [Test]
    public void A_call_that_has_just_missed_its_step_gets_another_one()
    {
        CallQueue entrance = new(wake, inbox) { IsStepComing = true };
        Thread loop = StartLoop(() =>
        {
            Step();
            if (taken == 1)
            {
                _ = entrance.TryEnter(new HandOver(default), 0);
                entrance.IsStepComing = false;
            }
        });
        runner.Bring(Awake.Instance);

        Assert.That(() => Interlocked.Read(ref taken), Is.EqualTo(2).After(60_000, 1));
        Stop(loop);
    }

    [Test]
    public void The_loop_s_thread_is_there_in_time_although_another_one_set_the_time()
    {
        TaskCompletionSource inTime = new();
        Thread loop = StartLoop(() =>
        {
            Step();
            if (taken > 0)
            {
                _ = Thread.CurrentThread.Name == "loop" ? inTime.TrySetResult() : default;
                runner.DueAt = MonotonicClock.Nanoseconds + 10_000_000;
            }
        });
        // It sleeps by then, for ever.
        Thread.Sleep(50);
        runner.Bring(Awake.Instance);

        Assert.That(inTime.Task.Wait(60_000));
        Stop(loop);
    }

    [Test]
    public void A_step_that_fails_on_another_thread_ends_the_loop()
    {
        Exception? seen = null;
        Thread loop = StartLoop(() => throw new InvalidDataException("a fault"), error => seen = error);
        runner.Bring(Awake.Instance);

        Assert.That(loop.Join(60_000));
        Assert.That(seen, Has.Message.EqualTo("a fault"));
    }

    private void Bring(int count, bool wakes)
    {
        for (int i = 0; i < count; i++)
        {
            if (wakes)
            {
                inbox.Post(Awake.Instance);
            }
            else
            {
                runner.Bring(Awake.Instance);
            }
        }
    }

    private void Step()
    {
        overlaps += Interlocked.Increment(ref running) == 1 ? 0 : 1;
        List<ReplicaEvent> events = inbox.TakeAll([]);
        Interlocked.Add(ref taken, events.Count);
        events.Clear();
        runner.DueAt = long.MaxValue;
        _ = Interlocked.Decrement(ref running);
    }

    private Thread StartLoop(Action step, Action<Exception>? failed = null)
    {
        runner.DueAt = long.MaxValue;
        runner.Open(step);
        Thread loop = new(() =>
        {
            try
            {
                while (!isStopping)
                {
                    _ = runner.Sleep(() => MonotonicClock.Nanoseconds);
                    runner.RunOwn(step);
                }
                runner.Close();
            }
            catch (Exception e) when (failed is not null)
            {
                failed(e);
            }
        })
        {
            IsBackground = true,
            Name = "loop",
        };
        loop.Start();
        return loop;
    }

    private void Stop(Thread loop)
    {
        isStopping = true;
        wake.Set();
        Assert.That(loop.Join(60_000));
    }
}
