using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Sorts the concurrent transactions of one process into groups, by the keys that they change, so that those on the
/// same keys commit together and do not conflict (rule X4).
/// </summary>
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
    /// <summary>The maximum number of transactions that may wait to commit in one <see cref="CommitGroup"/>.</summary>
    public const int MaxCallers = 10_000;

    private static readonly ConditionalWeakTable<object, CommitQueue> OfReplicas = [];

    private readonly Lock gate = new();

    // The group of each key. A range is filed under its first key, because two calls that take the first item of a list
    // read ranges with different ends, and must still meet here.
    private readonly Dictionary<KeyRange, CommitGroup> holders = [];

    private long lastNumber;

    /// <summary>The number of keys that are reserved for a <see cref="CommitGroup"/> now.</summary>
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

    /// <summary>
    /// Reserves keys for a transaction that commits alone, so that other transactions of this process on those keys
    /// wait for it.
    /// </summary>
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

    /// <summary>
    /// Queues a transaction at the <see cref="CommitGroup"/> that has its keys, and starts that group if necessary.
    /// </summary>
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
    /// Removes a transaction from the queue when its caller no longer waits. If a commit group has admitted it
    /// meanwhile, that group goes on without it.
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

    /// <summary>Queues transactions that were sent but not applied at their commit group again, for a retry.</summary>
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

    /// <summary>
    /// Prepares a group's next attempt to commit: it sorts the waiting transactions by age, and finds the first that
    /// can run.
    /// </summary>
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
    /// Admits the next waiting transaction that <paramref name="fits"/> to the group's current commit, so that its
    /// function runs. Returns its place in that commit, or null if there is no such transaction.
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

    /// <summary>Fails all transactions that wait to commit in a group with this error.</summary>
    public void FailWaiting(CommitGroup group, LoomException error)
    {
        lock (gate)
        {
            group.Waiting.FindAll(static call => call.IsWaiting).ForEach(call => call.Fail(error));
        }
    }

    /// <summary>
    /// Ends a commit group and frees its keys. The transactions that still wait at it are sorted into new groups, which
    /// are started.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="turn">The turn that the group had, or null. An empty group keeps its keys together for a
    /// second. So the next calls on these keys take one turn together, and none sends a transaction out of
    /// turn.</param>
    public void Release(CommitGroup group, LastTurn? turn = null)
    {
        lock (gate)
        {
            Free(group);
            CommitGroup? idle = null;
            if (turn is not null)
            {
                idle = new(this, turn);
                Claim(idle, turn.Keys);
                _ = FreeIfIdleAsync(idle);
            }

            if (group.Waiting.Count > 0)
            {
                SortByAge(group.Waiting);
                group.Waiting.ConvertAll(Place).ForEach(static next => next.Start());
            }

            idle?.StartEarly();
        }
    }

    private static KeyRange NameOf(KeyRange key) => KeyRange.Single(key.Start);

    private static void SortByAge(List<QueuedCall> calls)
    {
        calls.RemoveAll(static call => !call.IsWaiting);
        calls.Sort(static (one, other) => one.Number.CompareTo(other.Number));
    }

    /// <summary>
    /// Adds a transaction to the waiting list of the commit group that has its keys, or of a new group, and returns
    /// that group. If the keys belong to several groups that have not started yet, those groups are merged.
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

    /// <summary>
    /// Returns whether a transaction still waits to commit, and none of its keys is reserved for another group than
    /// <paramref name="group"/>.
    /// </summary>
    private bool CanRun(QueuedCall call, CommitGroup group) =>
        call.IsWaiting && Array.TrueForAll(call.Keys, key => holders.GetValueOrDefault(NameOf(key), group) == group);

    /// <summary>Reserves for a commit group those of the keys that no group has yet.</summary>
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
