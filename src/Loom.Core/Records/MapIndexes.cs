using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// The indexes that one map object has, without the types of its keys and values. They are added while the map is set up,
/// and are fixed from its first write on. Safe from any thread.
/// </summary>
/// <param name="name">The name of the map.</param>
/// <param name="timeout">How long a call may wait for other writers, or for the build of an index.</param>
/// <param name="readKey">Turns the id of a record into its key.</param>
internal sealed class MapIndexes(string name, TimeSpan timeout, Func<string, object> readKey)
{
    private const int MaxIndexes = 16;

    private readonly Lock gate = new();
    private readonly List<IndexLayout> all = [];
    private readonly HashSet<string> removed = [];
    private readonly Dictionary<string, (Revision Created, DateTimeOffset Since)> unused = [];
    private volatile bool isFixed;
    private long pendingSeen;

    public string Name => name;

    public MapKeys Keys { get; } = new(name);

    public TimeSpan Timeout => timeout;

    /// <summary>How many parts a key of the map has: one, or the length of its tuple.</summary>
    public required int IdParts { get; init; }

    /// <summary>
    /// The host has declared this map (<c>AddMap</c>), so it stands for a version of the application. Its writes may lack
    /// the indexes of other versions, and its calls wait for an index that is being built. Null for any other map.
    /// </summary>
    public SelectorCheck? Declaration { get; private set; }

    public bool IsDeclared => Declaration is not null;

    public bool IsFixed => isFixed;

    /// <summary>All indexes. From this call on, none can be added.</summary>
    public IReadOnlyList<IndexLayout> All
    {
        get
        {
            if (!isFixed)
            {
                lock (gate)
                {
                    isFixed = true;
                }
            }

            return all;
        }
    }

    /// <inheritdoc cref="IndexedValues.PendingSeen"/>
    public long PendingSeen
    {
        get => Volatile.Read(ref pendingSeen);
        set => Volatile.Write(ref pendingSeen, value);
    }

    public void Declare(ILoomStore store)
    {
        _ = All;
        Declaration = new SelectorCheck(store, this);
    }

    public void Add(IndexLayout index)
    {
        lock (gate)
        {
            RequireNewName(index.Name);
            if (all.Count == MaxIndexes)
            {
                throw new InvalidOperationException(
                    $"The map '{name}' has {MaxIndexes} indexes, and cannot have more."
                );
            }

            all.Add(index);
        }
    }

    public void Remove(string index)
    {
        lock (gate)
        {
            RequireNewName(index);
            removed.Add(index);
        }
    }

    /// <inheritdoc cref="SelectorCheck.RequireAsync"/>
    public ValueTask RequireFitAsync(CancellationToken ct) => Declaration?.RequireAsync(ct) ?? ValueTask.CompletedTask;

    public object KeyOf(string id) => readKey(id);

    public bool Has(string id) => All.Any(index => index.Id == id);

    /// <summary>Whether this map says that a stored index should go: it has removed that name, or has another index under it.</summary>
    public bool Retires(StoredIndex stored) =>
        removed.Contains(stored.Name) || All.Any(own => own.Name == stored.Name && own.Id != stored.Id);

    /// <summary>Notes whether a process has a stored index, and returns how long this map has seen it without one.</summary>
    public TimeSpan UnusedFor(StoredIndex index, bool isUsed, DateTimeOffset now)
    {
        lock (gate)
        {
            if (isUsed)
            {
                unused.Remove(index.Id);
                return TimeSpan.Zero;
            }

            if (unused.GetValueOrDefault(index.Id).Created != index.Created)
            {
                unused[index.Id] = (index.Created, now);
            }

            return now - unused[index.Id].Since;
        }
    }

    /// <summary>What a put of a record with these values tells the store.</summary>
    public ReadOnlyMemory<byte> Carry(IndexValues[] values) =>
        values.Length == 0 && !IsDeclared
            ? default(ReadOnlyMemory<byte>)
            : IndexedValues.Write(IsDeclared ? IndexedWrite.Declared : IndexedWrite.Complete, values, PendingSeen);

    /// <summary>The indexes that the store has for this map.</summary>
    public async ValueTask<StoredIndex[]> ReadStoredAsync(Reader reader, CancellationToken ct)
    {
        RangeResult found = await reader
            .RangeAsync(Keys.IndexStates, ReadConsistency.Linearizable, ct)
            .ConfigureAwait(false);
        return StoredIndex.ReadAll(Keys, found.KeyValues);
    }

    public static void CheckName(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (name.Contains('/', StringComparison.Ordinal) || name.StartsWith('.') || name.Length > 100)
        {
            throw new ArgumentException(
                $"'{name}' cannot be the name of an index. Use at most 100 characters, no slash, and no dot at the start.",
                nameof(name)
            );
        }
    }

    private void RequireNewName(string index)
    {
        CheckName(index);
        if (removed.Contains(index) || all.Exists(other => other.Name == index))
        {
            throw new ArgumentException(
                $"The map '{name}' names the index '{index}' twice. Use a new name.",
                nameof(index)
            );
        }

        if (isFixed)
        {
            throw new InvalidOperationException(
                $"The indexes of the map '{name}' cannot change any more, because it has written a record or the host has started it. Add them first, best in the constructor of a class that derives from LoomMap."
            );
        }
    }
}
