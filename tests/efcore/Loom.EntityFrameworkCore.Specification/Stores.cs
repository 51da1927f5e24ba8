using System.Collections.Concurrent;
using System.Data.Common;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Services;
using Loom.EntityFrameworkCore.Storage;
using Loom.Testing;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.EntityFrameworkCore.Specification;

/// <summary>Gives each database of the suites a store in memory.</summary>
internal sealed class Stores : RelationalTestStoreFactory
{
    private static readonly ConcurrentDictionary<string, Lazy<LoomTestStore>> ByName = [];

    public static Stores Instance { get; } = new();

    public static DbConnection Connect(string name) =>
        new LoomConnection(
            LoomDatabase.Of(ByName.GetOrAdd(name, _ => new(() => new())).Value.Store, LoomDatabase.DefaultName)
        );

    public static DbContextOptionsBuilder Use(DbContextOptionsBuilder builder, DbConnection connection) =>
        builder.UseLoom(connection, loom => loom.UseQuerySplittingBehavior(QuerySplittingBehavior.SingleQuery));

    public override TestStore Create(string storeName) => new Store(storeName, isShared: false);

    public override TestStore GetOrCreate(string storeName) => new Store(storeName, isShared: true);

    public override IServiceCollection AddProviderServices(IServiceCollection serviceCollection)
    {
        // The suites' models have views and SQL beside their tables. Loom's own validator would reject each whole model,
        // and with this one only the tests fail that use such a part.
        serviceCollection.AddSingleton<IModelValidator, Validator>();
        ProviderServices.AddTo(serviceCollection);
        return serviceCollection;
    }

    private sealed class Validator(
        ModelValidatorDependencies dependencies,
        RelationalModelValidatorDependencies relational
    ) : RelationalModelValidator(dependencies, relational)
    {
        protected override void ValidateValueGeneration(
            IKey key,
            IDiagnosticsLogger<DbLoggerCategory.Model.Validation> logger
        ) { }
    }

    private sealed class Store(string name, bool isShared) : RelationalTestStore(name, isShared, Connect(name))
    {
        public override DbContextOptionsBuilder AddProviderOptions(DbContextOptionsBuilder builder) =>
            Use(builder, Connection);

        public override async Task CleanAsync(DbContext context, bool createTables = true)
        {
            await context.Database.EnsureDeletedAsync();
            await context.Database.EnsureCreatedAsync();
        }
    }
}

internal sealed class Helpers : RelationalTestHelpers
{
    public override IServiceCollection AddProviderServices(IServiceCollection services) =>
        Stores.Instance.AddProviderServices(services);

    public override DbContextOptionsBuilder UseProviderOptions(DbContextOptionsBuilder optionsBuilder) =>
        Stores.Use(optionsBuilder, Stores.Connect("unused"));
}
