using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Inheritance;
using Microsoft.EntityFrameworkCore.Query.Translations;
using Microsoft.EntityFrameworkCore.Query.Translations.Temporal;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.TestModels.NullSemanticsModel;
using Microsoft.EntityFrameworkCore.TestModels.UpdatesModel;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Specification.Main;

public class ComplexNavigations(ComplexNavigations.Own fixture)
    : ComplexNavigationsQueryRelationalTestBase<ComplexNavigations.Own>(fixture)
{
    public class Own : ComplexNavigationsQueryRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class GearsOfWar(GearsOfWar.Own fixture) : GearsOfWarQueryRelationalTestBase<GearsOfWar.Own>(fixture)
{
    public class Own : GearsOfWarQueryRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class Concurrency(Concurrency.Own fixture)
    : OptimisticConcurrencyRelationalTestBase<Concurrency.Own, byte[]>(fixture)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Own : F1RelationalFixture<byte[]>
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override TestHelpers TestHelpers => new Helpers();
    }
}

public class Updates(Updates.Own fixture) : UpdatesRelationalTestBase<Updates.Own>(fixture)
{
    /// <summary>The suite leaves this test to each provider. Loom shortens no name of a table.</summary>
    [Fact]
    public override void Identifiers_are_generated_correctly()
    {
        using DbContext context = CreateContext();
        Assert.Contains(context.Model.GetEntityTypes(), entity => entity.GetTableName()?.Length > 128);
    }

    public class Own : UpdatesRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            modelBuilder.Entity<ProductBase>().Property(one => one.Id).HasDefaultValueSql("gen_random_uuid()");
        }
    }
}

public class NullSemantics(NullSemantics.Own fixture) : NullSemanticsQueryTestBase<NullSemantics.Own>(fixture)
{
    protected override NullSemanticsContext CreateContext(bool useRelationalNulls = false)
    {
        DbContextOptionsBuilder options = new(Fixture.CreateOptions());
        new LoomDbContextOptionsBuilder(options).UseRelationalNulls(useRelationalNulls);
        return new(options.UseQueryTrackingBehavior(QueryTrackingBehavior.NoTracking).Options);
    }

    public class Own : NullSemanticsQueryFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ManyToMany(ManyToMany.Own fixture) : ManyToManyQueryRelationalTestBase<ManyToMany.Own>(fixture)
{
    public class Own : ManyToManyQueryRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class Inheritance(Inheritance.Own fixture, ITestOutputHelper output)
    : TPTInheritanceQueryTestBase<Inheritance.Own>(fixture, output)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Own : TPTInheritanceQueryFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class Owned(Owned.Own fixture) : OwnedQueryRelationalTestBase<Owned.Own>(fixture)
{
    public class Own : RelationalOwnedQueryFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class BasicTypesFixture : BasicTypesQueryFixtureBase, ITestSqlLoggerFactory
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
}

public class Strings(BasicTypesFixture fixture) : StringTranslationsRelationalTestBase<BasicTypesFixture>(fixture);

public class Maths(BasicTypesFixture fixture) : MathTranslationsTestBase<BasicTypesFixture>(fixture);

public class DateTimes(BasicTypesFixture fixture) : DateTimeTranslationsTestBase<BasicTypesFixture>(fixture);

public class PrimitiveCollections(PrimitiveCollections.Own fixture)
    : PrimitiveCollectionsQueryRelationalTestBase<PrimitiveCollections.Own>(fixture)
{
    protected override DbContextOptionsBuilder SetParameterizedCollectionMode(
        DbContextOptionsBuilder optionsBuilder,
        ParameterTranslationMode parameterizedCollectionMode
    )
    {
        new LoomDbContextOptionsBuilder(optionsBuilder).UseParameterizedCollectionMode(parameterizedCollectionMode);
        return optionsBuilder;
    }

    public class Own : PrimitiveCollectionsQueryFixtureBase, ITestSqlLoggerFactory
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public TestSqlLoggerFactory TestSqlLoggerFactory => (TestSqlLoggerFactory)ListLoggerFactory;
    }
}

public class GraphUpdates(GraphUpdates.Own fixture) : GraphUpdatesTestBase<GraphUpdates.Own>(fixture)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Own : GraphUpdatesFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override string StoreName => "Graphs";

        /// <summary>The suite leaves the defaults of columns to each provider.</summary>
        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            AddCruiser<Cruiser, AccessState>("AccessStateId");
            AddCruiser<CruiserWithSentinel, AccessStateWithSentinel>("AccessStateWithSentinelId").HasSentinel(667);
            AddDefault<SomethingOfCategoryA, int>("CategoryId", 1);
            AddDefault<SomethingOfCategoryB, int>("CategoryId", 2);
            AddDefault<CompositeKeyWith<int>, int>("PrimaryGroup", 1).HasSentinel(1);
            AddDefault<CompositeKeyWith<bool>, bool>("PrimaryGroup", true);
            AddDefault<CompositeKeyWith<bool?>, bool?>("PrimaryGroup", true);

            PropertyBuilder AddDefault<TEntity, TValue>(string property, TValue value)
                where TEntity : class =>
                modelBuilder.Entity<TEntity>().Property<TValue>(property).HasDefaultValue(value);

            PropertyBuilder AddCruiser<TCruiser, TState>(string stateKey)
                where TCruiser : class
                where TState : class
            {
                modelBuilder.Entity<TState>().Property(stateKey).ValueGeneratedNever();
                modelBuilder.Entity<TState>().HasData(new { AccessStateId = 1, AccessStateWithSentinelId = 1 });
                modelBuilder.Entity<TCruiser>().HasOne("UserState").WithMany("Users").HasForeignKey("IdUserState");
                return AddDefault<TCruiser, int>("IdUserState", 1);
            }
        }
    }
}
