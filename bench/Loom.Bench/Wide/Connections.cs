using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Bench.Jobs;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace Loom.Bench.Wide;

/// <summary>How the callers of one process reach their stores. Each connection is made at its first use.</summary>
/// <param name="addresses">Where the servers are.</param>
/// <param name="services">The services of the process's host.</param>
internal sealed class Connections(Addresses addresses, IServiceProvider services)
{
    /// <summary>For the parent process, which makes no calls.</summary>
    public static Connections None { get; } = new(new Addresses(), new ServiceCollection().BuildServiceProvider());

    public Addresses Addresses => addresses;

    /// <summary>The embedded member or the client.</summary>
    public ILoomStore Store => field ??= services.GetRequiredService<ILoomStore>();

    /// <summary>The cache in Loom or in Redis.</summary>
    public IDistributedCache Cache => field ??= services.GetRequiredService<IDistributedCache>();

    public NpgsqlDataSource Postgres =>
        LazyInitializer.EnsureInitialized(ref field, () =>
            NpgsqlDataSource.Create(PostgresServers.ConnectionTo(addresses.PostgresPort))
        );

    public GrpcChannel Etcd => LazyInitializer.EnsureInitialized(ref field, () => EtcdApiPeer.Open(addresses.Etcd!));

    /// <summary>Returns the options of a context whose database is in Loom or in PostgreSQL.</summary>
    public DbContextOptions<TContext> EfCore<TContext>(Side side, string database)
        where TContext : DbContext
    {
        DbContextOptionsBuilder<TContext> builder = new();
        string postgres = PostgresServers.ConnectionTo(addresses.PostgresPort, database, addresses.NpgsqlSettings);

        // The parent process limits each wait.
        return side.IsLoom
            ? builder.UseLoom(Store, database, loom => loom.CommandTimeout(0)).Options
            : builder.UseNpgsql(postgres).Options;
    }
}
