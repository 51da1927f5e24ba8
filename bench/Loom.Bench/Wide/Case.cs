namespace Loom.Bench.Wide;

/// <summary>One thing that an application does, written once for each kind of interface that can do it.</summary>
/// <param name="Name">Its name for <c>--only</c>.</param>
/// <param name="Title">What it does.</param>
internal sealed record Case(string Name, string Title)
{
    /// <summary>The callers of a short call.</summary>
    public static readonly int[] OneAndMany = [1, 16];

    /// <summary>The call on an <see cref="ILoomStore"/>. It runs embedded, and through a client.</summary>
    public CallAsync? Store { get; init; }

    /// <summary>The call through EF Core. It runs on Loom, and on PostgreSQL as its peer.</summary>
    public CallAsync? EfCore { get; init; }

    /// <summary>The call of the program <c>loom</c>. Its peer is <see cref="Psql"/>.</summary>
    public CallAsync? CommandLine { get; init; }

    /// <summary>The call that opens a test store. Its peer is <see cref="Sqlite"/>.</summary>
    public CallAsync? TestStore { get; init; }

    /// <summary>The peer of <see cref="Store"/>, unless that is <see cref="Etcd"/> or <see cref="Redis"/>.</summary>
    public CallAsync? Npgsql { get; init; }

    public CallAsync? Psql { get; init; }

    public CallAsync? Etcd { get; init; }

    public CallAsync? Redis { get; init; }

    public CallAsync? Sqlite { get; init; }

    /// <summary>Prepares a call, and is not timed. A case with this or with <see cref="After"/> makes one call in a turn.</summary>
    public Func<Call, Task>? Before { get; init; }

    /// <summary>Cleans up after a call, and is not timed. It returns what the call has left, which is compared too.</summary>
    public CallAsync? After { get; init; }

    /// <summary>The case is measured once with each of these numbers of concurrent callers.</summary>
    public int[] Callers { get; init; } = [1];

    /// <summary>Whether replicas still have work when the call returns. Such a case runs after all that only read.</summary>
    public bool Writes { get; init; }

    /// <summary>Whether all sides must give the rows in the same order.</summary>
    public bool IsOrdered { get; init; } = true;

    /// <summary>Whether a default run has the case in each size and shape, and not only on the largest map of tickets.</summary>
    public bool IsBasic { get; init; } = true;

    public bool IsSingleCall => Before is not null || After is not null;

    /// <summary>Returns the call as a side makes it, or null if that side has none.</summary>
    public CallAsync? On(Side side) =>
        side switch
        {
            Side.Embedded or Side.Client => Store,
            Side.EfCore or Side.NpgsqlEfCore => EfCore,
            Side.CommandLine => CommandLine,
            Side.TestStore => TestStore,
            Side.Npgsql => Npgsql,
            Side.Psql => Psql,
            Side.Etcd => Etcd,
            Side.Redis => Redis,
            Side.Sqlite => Sqlite,
            _ => throw new ArgumentOutOfRangeException(nameof(side)),
        };

    /// <summary>Returns the side that one of Loom's interfaces is compared with.</summary>
    public Side PeerOf(Side loom) =>
        loom switch
        {
            Side.EfCore => Side.NpgsqlEfCore,
            Side.CommandLine => Side.Psql,
            Side.TestStore => Side.Sqlite,
            _ when Etcd is not null => Side.Etcd,
            _ when Redis is not null => Side.Redis,
            _ => Side.Npgsql,
        };
}
