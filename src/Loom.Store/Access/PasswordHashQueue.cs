using Loom.Store.Model;

namespace Loom.Store.Access;

/// <summary>
/// The queue of passwords that wait to be hashed. Origins take turns, so that a flood from one address delays only
/// itself. Bounded: when it is full, the newest of the origin that waits with most is refused. A caller that gives up
/// leaves the queue at once.
/// </summary>
/// <param name="places">Hashes at a time.</param>
/// <param name="mostWaiting">Callers that may wait for one.</param>
internal sealed class PasswordHashQueue(int places, int mostWaiting)
{
    private readonly Lock gate = new();

    // The origin whose turn is next comes first. An origin is here as long as a caller of it waits: so there are never
    // more than callers.
    private readonly LinkedList<Line> lines = new();
    private int free = places;
    private int waiting;

    public int Waiting
    {
        get
        {
            lock (gate)
            {
                return waiting;
            }
        }
    }

    /// <summary>Returns when a hash may be made; <see cref="Leave"/> gives the place back.</summary>
    /// <exception cref="LoomException">Overloaded.</exception>
    public async ValueTask EnterAsync(string origin, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Waiter? waiter;
        lock (gate)
        {
            if (free > 0)
            {
                free--;
                return;
            }

            waiter = Add(origin);
        }

        using (cancellationToken.UnsafeRegister(_ => GiveUp(waiter, cancellationToken), null))
        {
            await waiter.Turn.Task.ConfigureAwait(false);
        }
    }

    public void Leave()
    {
        lock (gate)
        {
            if (lines.First is not { } next)
            {
                free++;
                return;
            }

            Waiter waiter = next.Value.Waiters.First!.Value;
            lines.RemoveFirst();
            lines.AddLast(next);
            Remove(waiter);
            waiter.Turn.SetResult();
        }
    }

    private Waiter Add(string origin)
    {
        Line? line = lines.FirstOrDefault(line => line.Origin == origin);
        if (waiting == mostWaiting)
        {
            Line longest = lines.MaxBy(line => line.Waiters.Count)!;
            if (line is not null && line.Waiters.Count == longest.Waiters.Count)
            {
                throw NodeErrors.TooManyPasswords(mostWaiting);
            }

            Waiter last = longest.Waiters.Last!.Value;
            Remove(last);
            last.Turn.SetException(NodeErrors.TooManyPasswords(mostWaiting));
        }

        line ??= lines.AddLast(new Line(origin)).Value;
        Waiter waiter = new(line);
        line.Waiters.AddLast(waiter);
        waiting++;
        return waiter;
    }

    private void GiveUp(Waiter waiter, CancellationToken cancellationToken)
    {
        lock (gate)
        {
            // Its turn may have come in this moment: then it has a place, and gives it back.
            if (!waiter.Turn.Task.IsCompleted)
            {
                Remove(waiter);
                waiter.Turn.SetCanceled(cancellationToken);
            }
        }
    }

    private void Remove(Waiter waiter)
    {
        waiting--;
        waiter.Line.Waiters.Remove(waiter);
        if (waiter.Line.Waiters.Count == 0)
        {
            lines.Remove(waiter.Line);
        }
    }

    private sealed class Line(string origin)
    {
        public string Origin => origin;

        public LinkedList<Waiter> Waiters { get; } = new();
    }

    private sealed class Waiter(Line line)
    {
        public Line Line => line;

        public TaskCompletionSource Turn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
