namespace Loom.Store.Mvcc;

/// <summary>
/// Keeps a <i>stamp</i> for each node of the key index's tree: the revision at which a key below it last changed. A
/// search for recent changes skips each subtree whose stamp is older.
/// </summary>
/// <remarks>
/// <para>The stamps are not in the nodes, because a put of an existing key neither searches nor copies the tree. Its
/// entry has the number of its leaf's stamp, and each stamp has the number of its parent's. All copies of a node share
/// one stamp, which changes in place.</para>
/// <para>Invariant: <see cref="ChangedAt"/> never falls, not even when a number is reused for another node. So a reader
/// of an older tree may look into a subtree in vain, but never skips a change. All other members are the
/// writer's.</para>
/// </remarks>
internal sealed class SubtreeStamps
{
    /// <summary>Stands for the parent of the tree's top node.</summary>
    public const int None = -1;

    private readonly Stack<int> free = new();

    // Stamp 0 belongs to the top node of a new index.
    private Stamp[] stamps = [new() { Parent = None }];
    private int count = 1;

    /// <summary>The number of stamps that belong to a node now.</summary>
    public int Used => count - free.Count;

    /// <summary>Returns a revision after which no key below a node was put or deleted. Any thread may call it.</summary>
    public long ChangedAt(int stamp) => Volatile.Read(ref Volatile.Read(ref stamps)[stamp].ChangedAt);

    /// <summary>
    /// Returns a revision that no live key below a node is newer than. Unlike <see cref="ChangedAt"/> it ignores
    /// deletes, and <see cref="Update"/> may lower it.
    /// </summary>
    public long NewestLive(int stamp) => stamps[stamp].NewestLive;

    /// <summary>Returns the number of a stamp for a new node, which has no parent yet.</summary>
    public int Add()
    {
        if (!free.TryPop(out int stamp))
        {
            stamp = count++;
        }

        if (stamp == stamps.Length)
        {
            // A reader that still holds the old array misses only changes after its own revision.
            Stamp[] larger = new Stamp[2 * stamps.Length];
            stamps.CopyTo(larger, 0);
            Volatile.Write(ref stamps, larger);
        }

        stamps[stamp].Parent = None;
        return stamp;
    }

    public void Free(int stamp) => free.Push(stamp);

    public void SetParent(int stamp, int parent) => stamps[stamp].Parent = parent;

    /// <summary>Prefetches the stamp of a leaf in which a key is about to change.</summary>
    public void Expect(int stamp) => Prefetch.Line(in stamps[stamp]);

    /// <summary>Notes the newest change of the whole index in the stamp of its leaf, and in all stamps above.</summary>
    public void Note(int leafStamp, KeyChange change)
    {
        for (int next = leafStamp; next != None; )
        {
            ref Stamp stamp = ref stamps[next];
            Volatile.Write(ref stamp.ChangedAt, change.Main);
            if (!change.IsDeleted)
            {
                stamp.NewestLive = change.Main;
            }

            next = stamp.Parent;
        }
    }

    /// <summary>Gives one stamp the revisions that were computed from all keys or children of its node.</summary>
    public void Update(int stamp, long changedAt, long newestLive)
    {
        Volatile.Write(ref stamps[stamp].ChangedAt, Math.Max(stamps[stamp].ChangedAt, changedAt));
        stamps[stamp].NewestLive = newestLive;
    }

    private struct Stamp
    {
        public long ChangedAt;
        public long NewestLive;
        public int Parent;
    }
}
