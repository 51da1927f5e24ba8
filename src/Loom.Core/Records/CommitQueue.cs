using System.Runtime.CompilerServices;
using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>Sorts the calls of one process into groups, by the keys that they change (rule X4).</summary>
/// <remarks>
/// <para>Concurrent calls on one key would all read the same revision, and all but one would lose. So a call whose keys
/// are free is sent at once, and any other call waits at a group that has one of its keys. The queue only saves work:
/// the conditions that the store checks are what makes the writes safe.</para>
/// <list type="bullet">
/// <item>Each key belongs to at most one group.</item>
/// <item>The group at which a call waits also takes that call's free keys, so that later calls cannot overtake it for
/// ever.</item>
/// <item>When a group ends, its waiting calls are sorted into groups again, the oldest first. So calls that share no
/// key do not stay together.</item>
/// </list>
/// </remarks>
internal sealed class CommitQueue
{
    /// <summary>The maximum number of calls that may wait at one group.</summary>
    public const int MaxCallers = 10_000;

    private static readonly ConditionalWeakTable<object, CommitQueue> OfReplicas = [];

    private readonly Lock gate = new();

    // The group of each key. A range is filed under its first key, because two calls that take the first item of a list
    // read ranges with different ends, and must still meet here.
    private readonly Dictionary<KeyRange, CommitGroup> holders = [];

    private long lastNumber;

    /// <summary>The number of keys that belong to a group.</summary>
    public int KeyCount
    {
        get
        {
            lock (gate)
            {
                return holders.Count;
            }
        }
    }

    /// <summary>
    /// Returns the queue of a store. All its views (<see cref="ILoomStore.As"/>) share that queue, because a server
    /// makes a new view for each request.
    /// </summary>
    public static CommitQueue Of(ILoomStore store) => OfReplicas.GetValue(store.Shared, static _ => new CommitQueue());

    /// <summary>Takes the keys for a call that sends its transaction itself.</summary>
    /// <returns>The group to release afterwards, or null if one of the keys is not free.</returns>
    public CommitGroup? TryHold(KeyRange[] keys)
    {
        lock (gate)
        {
            foreach (KeyRange key in keys)
            {
                if (holders.ContainsKey(NameOf(key)))
                {
                    return null;
                }
            }

            CommitGroup group = new(this) { HasStarted = true };
            Claim(group, keys);
            return group;
        }
    }

    /// <summary>Lets a call wait for a slot in a group, and starts that group if necessary.</summary>
    /// <exception cref="LoomException">Overloaded, if too many calls wait already.</exception>
    public void Enqueue(QueuedCall call)
    {
        call.Identify();
        lock (gate)
        {
            foreach (KeyRange key in call.Keys)
            {
                if (holders.GetValueOrDefault(NameOf(key)) is { IsFull: true })
                {
                    throw TypedErrors.QueueFull(KeyText.Of(key.Start), MaxCallers);
                }
            }

            if (call.Number == 0)
            {
                call.Number = ++lastNumber;
            }

            call.BeginWait();
            Place(call).Start();
        }
    }

    /// <summary>
    /// Removes a call that has ended. If it was given a slot meanwhile, its group goes on without it.
    /// </summary>
    public void Leave(QueuedCall call)
    {
        GroupSlot? slot;
        lock (gate)
        {
            slot = call.Leave();
        }

        slot?.Skip();
    }

    /// <summary>Lets calls whose transactions were not applied wait at their group again.</summary>
    public void PutBack(CommitGroup group, IEnumerable<QueuedCall> calls)
    {
        lock (gate)
        {
            foreach (QueuedCall call in calls)
            {
                call.BeginWait();
                group.Waiting.Add(call);
                Claim(group, call.Keys);
            }
        }
    }

    /// <summary>Starts a round of a group.</summary>
    /// <returns>The group's oldest call that can run, and the keys for which the group needs a turn. It is null if no
    /// call can run.</returns>
    public (QueuedCall First, KeyRange[] Keys)? BeginRound(CommitGroup group)
    {
        lock (gate)
        {
            SortByAge(group.Waiting);
            group.Next = 0;
            return group.Waiting.Find(call => CanRun(call, group)) is { } first
                ? (first, [.. first.Keys.Concat(group.Keys).Distinct().Take(TurnRequest.MaxKeys)])
                : null;
        }
    }

    public bool HasCallers(CommitGroup group)
    {
        lock (gate)
        {
            return group.Waiting.Exists(static call => call.IsWaiting);
        }
    }

    /// <summary>
    /// Gives a slot to the next waiting call that fits into the group. Returns null if there is none.
    /// </summary>
    public GroupSlot? CallNext(CommitGroup group, EarlierWrites earlier, Predicate<QueuedCall> fits)
    {
        lock (gate)
        {
            while (group.Next < group.Waiting.Count)
            {
                QueuedCall call = group.Waiting[group.Next];
                if (CanRun(call, group) && fits(call))
                {
                    group.Waiting.RemoveAt(group.Next);
                    Claim(group, call.Keys);
                    GroupSlot slot = new(call, earlier);
                    call.Give(slot);
                    return slot;
                }

                group.Next++;
            }

            return null;
        }
    }

    /// <summary>Fails all calls that wait at a group with this error.</summary>
    public void FailWaiting(CommitGroup group, LoomException error)
    {
        lock (gate)
        {
            group.Waiting.FindAll(static call => call.IsWaiting).ForEach(call => call.Fail(error));
        }
    }

    /// <summary>Ends a group, frees its keys, and starts the groups that its waiting calls form.</summary>
    /// <param name="group">The group.</param>
    /// <param name="contended">Keys for which other processes wait too. An empty group keeps them together for a
    /// second. So the next calls on these keys take one turn together, and none sends a transaction out of
    /// turn.</param>
    public void Release(CommitGroup group, KeyRange[]? contended = null)
    {
        lock (gate)
        {
            Free(group);
            if (contended is not null)
            {
                CommitGroup idle = new(this);
                Claim(idle, contended);
                _ = FreeIfIdleAsync(idle);
            }

            if (group.Waiting.Count > 0)
            {
                SortByAge(group.Waiting);
                group.Waiting.ConvertAll(Place).ForEach(static next => next.Start());
            }
        }
    }

    private static KeyRange NameOf(KeyRange key) => KeyRange.Single(key.Start);

    private static void SortByAge(List<QueuedCall> calls)
    {
        calls.RemoveAll(static call => !call.IsWaiting);
        calls.Sort(static (one, other) => one.Number.CompareTo(other.Number));
    }

    /// <summary>
    /// Adds a call to the waiting list of a group, and returns that group. If the call's keys belong to several groups
    /// that have not started yet, those groups are merged.
    /// </summary>
    private CommitGroup Place(QueuedCall call)
    {
        CommitGroup? target = null;
        foreach (KeyRange key in call.Keys)
        {
            if (holders.GetValueOrDefault(NameOf(key)) is not { } holder)
            {
                continue;
            }

            // The first group that has started wins. If none has, the first group does.
            if (target is null || (holder.HasStarted && !target.HasStarted))
            {
                target = holder;
            }
        }

        target ??= new CommitGroup(this);
        foreach (KeyRange key in call.Keys)
        {
            // Older calls that can run now must not be made to wait for a group that has started.
            if (
                holders.GetValueOrDefault(NameOf(key)) is { HasStarted: false } other
                && other != target
                && (!target.HasStarted || other.Waiting.Count == 0)
            )
            {
                Merge(other, target);
            }
        }

        target.Waiting.Add(call);
        Claim(target, call.Keys);
        return target;
    }

    private void Merge(CommitGroup from, CommitGroup into)
    {
        KeyRange[] keys = [.. from.Keys];
        Free(from);
        Claim(into, keys);
        into.Waiting.AddRange(from.Waiting);
        from.Waiting.Clear();
    }

    /// <summary>Returns whether a call still waits, and none of its keys belongs to another group.</summary>
    private bool CanRun(QueuedCall call, CommitGroup group) =>
        call.IsWaiting && Array.TrueForAll(call.Keys, key => holders.GetValueOrDefault(NameOf(key), group) == group);

    /// <summary>Assigns to a group those of the keys that are free.</summary>
    private void Claim(CommitGroup group, KeyRange[] keys)
    {
        foreach (KeyRange key in keys)
        {
            if (holders.TryAdd(NameOf(key), group))
            {
                group.Keys.Add(key);
            }
        }
    }

    private void Free(CommitGroup group)
    {
        foreach (KeyRange key in group.Keys)
        {
            holders.Remove(NameOf(key));
        }

        group.Keys.Clear();
    }

    private async Task FreeIfIdleAsync(CommitGroup group)
    {
        await Task.Delay(TurnRequest.LifetimeMilliseconds).ConfigureAwait(false);
        lock (gate)
        {
            if (!group.HasStarted)
            {
                Free(group);
            }
        }
    }
}
