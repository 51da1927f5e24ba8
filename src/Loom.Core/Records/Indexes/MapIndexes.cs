using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Holds the indexes of one map object, without the types of its keys and values. Safe from any thread.
/// </summary>
/// <remarks>
/// <para>The store keeps all indexes that it knows. Each put names those of its map object (<see cref="Required"/>), so
/// that it cannot pass before they are defined (rule X6). It leaves out an index that is not unique if the store has
/// refused its definition.</para>
/// <para>Indexes are added while the map is set up. They are fixed from its first write on, so that all writes of one
/// object keep the same unique indexes.</para>
/// </remarks>
/// <param name="name">The name of the map.</param>
/// <param name="timeout">How long a call may wait for other writers, or for the build of an index.</param>
/// <param name="readKey">Turns the id of a record into its key.</param>
internal sealed class MapIndexes(string name, TimeSpan timeout, Func<string, object> readKey)
{
    public const int MaxIndexes = 16;

    private readonly Lock gate = new();
    private readonly HashSet<string> removed = [];
    private volatile IndexLayout[] all = [];
    private volatile bool isFixed;
    private volatile byte[]? required;
    private long redefinedAt;

    public string Name => name;

    public MapKeys Keys { get; } = new(name);

    /// <summary>The check that the classes of the map object fit the stored records.</summary>
    public required ShapeGuard Shape { get; init; }

    /// <summary>Returns whether a read of a record only copies its stored values into fields, and runs no code of the application.</summary>
    public Func<bool> ReadsAsStored { get; init; } = static () => false;

    public TimeSpan Timeout => timeout;

    /// <summary>The version of the records that the map object writes.</summary>
    public int Version { get; set; } = 1;

    /// <summary>
    /// Whether a host has declared this map (<c>AddMap</c>). A declared map stands for a version of the application.
    /// The host verifies its indexes in the background, and drops those that it has removed or replaced.
    /// </summary>
    public bool IsDeclared { get; private set; }

    public bool IsFixed => isFixed;

    /// <summary>All indexes of the map object. Once this property was read, no index can be added.</summary>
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

    /// <summary>The indexes that were added so far. A query uses these, and so does not keep others from being added.</summary>
    public IReadOnlyList<IndexLayout> Added => all;

    /// <summary>Returns true at most once in ten seconds. A query then defines the indexes that the store lacks.</summary>
    public bool IsDueForRedefinition(DateTimeOffset now)
    {
        long last = Volatile.Read(ref redefinedAt);
        return Math.Abs(now.UtcTicks - last) >= 10 * TimeSpan.TicksPerSecond
            && Interlocked.CompareExchange(ref redefinedAt, now.UtcTicks, last) == last;
    }

    /// <summary>Marks the map as declared by a host, and fixes its indexes.</summary>
    public void Declare()
    {
        _ = All;
        IsDeclared = true;
    }

    public void Add(IndexLayout index)
    {
        lock (gate)
        {
            RequireNewName(index.Name);
            if (all.Length == MaxIndexes)
            {
                throw new InvalidOperationException(
                    $"The map '{name}' has {MaxIndexes} indexes, and cannot have more. Replace the AddIndex of one that you need least with RemoveIndex. An index is seldom needed beside one that starts with the same parts."
                );
            }

            all = [.. all, index];
        }
    }

    /// <summary>Notes that the application has given up the index with this name (<c>RemoveIndex</c>).</summary>
    public void Remove(string index)
    {
        lock (gate)
        {
            RequireNewName(index);
            removed.Add(index);
        }
    }

    public object KeyOf(string id) => readKey(id);

    public bool Has(string id) => All.Any(index => index.Id == id);

    /// <summary>
    /// Returns whether this map says that a stored index should be dropped: it has removed that name, or has another
    /// index under it.
    /// </summary>
    public bool Retires(StoredIndex stored) =>
        removed.Contains(stored.Name) || All.Any(own => own.Name == stored.Name && own.Id != stored.Id);

    /// <summary>The bytes with which a put tells the store that it relies on the indexes of this object.</summary>
    public byte[] Required => required ??= IdsOf(All);

    /// <summary>Sets the indexes that further puts name. They must include all unique ones.</summary>
    public void RelyOn(IEnumerable<IndexLayout> indexes) => required = IdsOf(indexes);

    /// <summary>Returns the note that all records have passed the <see cref="IndexVerifier"/> of this map object.</summary>
    public IndexOperation Verified(IndexLayout index) =>
        IndexOperation.Of(IndexAction.NoteVerified, Keys, index.Id) with
        {
            Version = Version,
        };

    public static void CheckName(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (!IndexDefinition.IsName(name))
        {
            throw new ArgumentException(
                $"'{name}' cannot be the name of an index. Use at most 100 characters, no slash, and no dot at the start.",
                nameof(name)
            );
        }
    }

    private static byte[] IdsOf(IEnumerable<IndexLayout> indexes) =>
        PackedParts.Write(indexes.Select(index => KeyText.Bytes(index.Id)));

    private void RequireNewName(string index)
    {
        CheckName(index);
        if (removed.Contains(index) || Array.Exists(all, other => other.Name == index))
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
