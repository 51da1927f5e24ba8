using System.Diagnostics.CodeAnalysis;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// The calls of one run of a handler. Their ends reach the handler one at a time, in the order of the journal. So each
/// run sees them in the same order, and a race has the same winner (J12). Only the loop of the run delivers.
/// </summary>
internal sealed class StepCalls(StepEntries entries)
{
    /// <summary>How long a run waits for a call that an earlier run has made. A new version may have dropped it.</summary>
    public static readonly TimeSpan LateCallTimeout = TimeSpan.FromSeconds(5);

    private readonly Lock gate = new();
    private readonly Dictionary<string, StepCall> byName = [];
    private readonly Queue<StepCall> fresh = [];
    private readonly SortedSet<StepOrder> writing = [];
    private readonly List<(StepOrder Order, StepFailedException Failure)> failures = [];

    // Children that end in one entry have one order. Their names decide.
    private readonly PriorityQueue<StepCall, StepRecord> ended = new(
        Comparer<StepRecord>.Create(
            (x, y) => x.Order == y.Order ? string.CompareOrdinal(x.Name, y.Name) : x.Order.CompareTo(y.Order)
        )
    );

    // The calls of earlier runs, in the order in which they were made. The second has those that this run is late with.
    private Queue<StepRecord>? earlier;
    private readonly List<StepRecord> late = [];
    private StepOrder delivered;
    private int sequence;
    private int open;
    private int active;
    private bool isClosed;

    public AsyncStateTracker Changed { get; } = new();

    /// <summary>The handler has a task that has not ended, so it may be waiting for that.</summary>
    public bool HasOpen => Volatile.Read(ref open) > 0;

    /// <summary>It rises when the handler goes on: with each call, and with its completion.</summary>
    public int Count => byName.Count + (Ending is { IsCompletion: true } ? 1 : 0);

    /// <summary>A step runs, or a write is under way.</summary>
    public bool IsActive => Volatile.Read(ref active) > 0;

    /// <summary>The next end waits, because an earlier run made a call before it that this run has not made yet.</summary>
    public bool AwaitsCall { get; private set; }

    /// <summary>A call that ends the job. It waits until no step runs, and for a completion until all have ended.</summary>
    public (TaskCompletionSource Turn, bool IsCompletion)? Ending { get; private set; }

    /// <summary>Null: the run is over. False: the name is taken.</summary>
    public bool? Add(StepCall call) =>
        Change(() =>
        {
            (open, call.After) = (open + 1, delivered);
            bool isNew = byName.TryAdd(call.Name, call);
            if (isNew)
            {
                fresh.Enqueue(call);
            }

            return isNew;
        });

    /// <summary>Null: the run is over. False: another call ends the job.</summary>
    public bool? AddEnding(TaskCompletionSource turn, bool isCompletion) =>
        Change(() =>
        {
            open += Ending is null ? 1 : 0;
            return (Ending ??= (turn, isCompletion)).Turn == turn;
        });

    /// <summary>Work begins that the run must wait for. False: the run is over.</summary>
    public bool Begin() => Change(() => ++active > 0) ?? false;

    /// <param name="call">It is examined again. Null: the work was of no call.</param>
    public void Finish(StepCall? call) =>
        Change(() =>
        {
            if (call is not null)
            {
                fresh.Enqueue(call);
            }

            return --active == 0;
        });

    /// <summary>False: the run is over.</summary>
    public bool Wake() => Change(() => true) ?? false;

    /// <summary>Ends the run, unless something has happened since.</summary>
    public bool TryClose(AsyncStateTracker.Token seen)
    {
        lock (gate)
        {
            return isClosed = active == 0 && seen.Equals(Changed.CurrentState);
        }
    }

    public StepCall? Find(StepRecord entry)
    {
        lock (gate)
        {
            return byName.GetValueOrDefault(entry.Name) is { } call && call.Kind == entry.Kind ? call : null;
        }
    }

    /// <summary>The place for an end that the caller writes now. No later end is delivered until the call is examined again.</summary>
    public StepOrder Reserve(StepCall call)
    {
        lock (gate)
        {
            // The revision is read under the lock. Otherwise a later end could be delivered before this one has its place.
            writing.Add((call.Writing ??= new(entries.Revision, ++sequence)));
            return call.Writing.Value;
        }
    }

    /// <summary>A call that is new, or whose work has finished.</summary>
    public StepCall? TakeFresh()
    {
        lock (gate)
        {
            if (fresh.TryDequeue(out StepCall? call) && call.Writing is { } order)
            {
                (_, call.Writing) = (writing.Remove(order), null);
            }

            return call;
        }
    }

    public void NoteEnded(StepCall call, StepRecord entry) => ended.Enqueue(call, entry);

    /// <summary>Ends the task of one call. The handler goes on in this call, until it awaits something else.</summary>
    /// <exception cref="LoomException">This version cannot read the result whole.</exception>
    public bool TryDeliver([NotNullWhen(true)] out StepRecord? entry)
    {
        StepCall? call;
        earlier ??= new(entries.All.Where(IsRecordedCall).OrderBy(one => one.After));
        lock (gate)
        {
            if (!ended.TryPeek(out call, out entry) || (writing.Count > 0 && writing.Min.CompareTo(entry.Order) < 0))
            {
                return AwaitsCall = false;
            }

            if (AwaitsCall = IsLateFor(entry))
            {
                return false;
            }

            delivered = delivered.CompareTo(entry.Order) < 0 ? entry.Order : delivered;
        }

        Deliver(ended.Dequeue(), entry);
        return true;
    }

    /// <summary>From now on, no end waits for a call. False: none did.</summary>
    public bool StopAwaitingCalls()
    {
        if (!AwaitsCall)
        {
            return false;
        }

        (AwaitsCall, earlier) = (false, []);
        late.Clear();
        return true;
    }

    /// <summary>For an undo: the call gives its default. What follows it stands where it stood.</summary>
    public void LeaveOut(StepCall call)
    {
        lock (gate)
        {
            delivered = call.After;
        }

        Deliver(call, null);
    }

    /// <summary>A signal that has come early does not show that a run has asked for it.</summary>
    private static bool IsRecordedCall(StepRecord entry) =>
        entry is not { Kind: JobStepKind.Signal, State: JobState.Done } || entry.After != default;

    /// <summary>
    /// The handler may be awaiting something that is no step. It must not find the loser of its race ended too. A call
    /// that had ended before this one began was in no race with it, and a new version may have dropped it.
    /// </summary>
    private bool IsLateFor(StepRecord end)
    {
        while (earlier!.TryPeek(out StepRecord? first) && first.After.CompareTo(end.Order) < 0)
        {
            late.Add(earlier.Dequeue());
        }

        late.RemoveAll(one => Find(one) is not null);
        return late.Exists(one => one.After.CompareTo(end.Order) < 0 && RanBeside(one));

        // A test's clock stands still, so there the order tells which call was made first.
        bool RanBeside(StepRecord one) =>
            end.StartedAt < (one.EndedAt ?? one.StartedAt)
            || (end.StartedAt == one.StartedAt && end.After.CompareTo(one.After) < 0);
    }

    private void Deliver(StepCall call, StepRecord? entry)
    {
        object? value;
        try
        {
            value = entry is { State: JobState.Done } ? call.Read(entry.Result) : null;
        }
        catch (UnreadableJobException unreadable) when (call.Kind == JobStepKind.Signal)
        {
            // An entry that this run has not asked for shows that an earlier run has gone further.
            unreadable.Signal = entries.All.Where(IsRecordedCall).Any(one => Find(one) is null) ? null : call.Name;
            throw;
        }

        _ = Change(() => --open > 0);
        StepFailedException? failure = entry is { State: JobState.Dead }
            ? new(call.Name, $"The {entry.Subject} has failed: {entry.Error}")
            : null;
        if (failure is not null)
        {
            failures.Add((entry!.Order, failure));
        }

        call.End(value, failure);
    }

    /// <summary>Whether the handler has awaited this failure, or one beside it. Only that gives an exception a stack trace.</summary>
    public bool HasThrown(StepRecord failed)
    {
        StepOrder called = Find(failed)!.After;
        return Enumerable
            .Reverse(failures)
            .TakeWhile(one => one.Order.CompareTo(called) > 0)
            .Any(one => one.Failure.StackTrace is not null);
    }

    /// <summary>Lets the call go on that ends the job. Its write counts as work.</summary>
    public void GrantEnding()
    {
        TaskCompletionSource turn = Ending!.Value.Turn;
        lock (gate)
        {
            (Ending, open, active) = (null, open - 1, active + 1);
        }

        turn.SetResult();
    }

    private bool? Change(Func<bool> change)
    {
        lock (gate)
        {
            if (isClosed)
            {
                return null;
            }

            bool result = change();
            Changed.TryAdvance();
            return result;
        }
    }
}
