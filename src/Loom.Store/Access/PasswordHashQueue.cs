using Loom.Store.Model;

namespace Loom.Store.Access;

/// <summary>
/// The queue of passwords that wait to be hashed. Each origin, such as a network address, has its own line, and the
/// origins take turns. So a flood of logins from one address delays only that address.
/// </summary>
/// <remarks>
/// When the queue is full, the newest caller of the origin with the most waiters is refused. A caller that cancels
/// leaves the queue at once.
/// </remarks>
/// <param name="places">The number of hashes that may run at a time.</param>
/// <param name="mostWaiting">The max number of callers that may wait.</param>
internal sealed class PasswordHashQueue(int places, int mostWaiting)
{
    private readonly Lock gate = new();

    // The origins, in the order of their turns. An origin is listed only while one of its callers waits, so the list is
    // never longer than the number of callers.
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

    /// <summary>
    /// Waits in the line of <paramref name="origin"/>, such as a network address, until the caller may hash a password.
    /// The caller must call <see cref="Leave"/> afterwards.
    /// </summary>
    /// <exception cref="LoomException">Overloaded, if the queue is full.</exception>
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
            // The waiter's turn may have come at this very moment. It then has a place, and will give it back itself.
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
