namespace Loom.Bench.Wide;

/// <summary>A way to make a call: one of Loom's interfaces, or that of a peer.</summary>
internal enum Side
{
    Embedded,
    Client,
    EfCore,
    CommandLine,
    TestStore,
    Npgsql,
    NpgsqlEfCore,
    Psql,
    Etcd,
    Redis,
    Sqlite,
}

internal static class Sides
{
    /// <summary>The interfaces of Loom.</summary>
    public static Side[] OfLoom { get; } = [Side.Embedded, Side.Client, Side.EfCore, Side.CommandLine, Side.TestStore];

    extension(Side side)
    {
        /// <summary>Its name on the command line and in tables.</summary>
        public string Label =>
            side switch
            {
                Side.Embedded => "embedded",
                Side.Client => "client",
                Side.EfCore => "efcore",
                Side.CommandLine => "cli",
                Side.TestStore => "test-store",
                Side.NpgsqlEfCore => "Npgsql with EF Core",
                Side.Psql => "psql",
                Side.Etcd => "etcd",
                Side.Sqlite => "SQLite",
                _ => side.ToString(),
            };

        public bool IsLoom => OfLoom.Contains(side);
    }
}
