using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Associations.ComplexTableSplitting;
using Microsoft.EntityFrameworkCore.Query.Inheritance;
using Microsoft.EntityFrameworkCore.Query.Translations;
using Microsoft.EntityFrameworkCore.Query.Translations.Operators;
using Microsoft.EntityFrameworkCore.Query.Translations.Temporal;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Specification.Further;

public class ComplexTypes(ComplexTypes.Own fixture) : ComplexTypeQueryRelationalTestBase<ComplexTypes.Own>(fixture)
{
    public class Own : ComplexTypeQueryRelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ComplexTypesTracking(ComplexTypesTracking.Own fixture, ITestOutputHelper output)
    : ComplexTypesTrackingRelationalTestBase<ComplexTypesTracking.Own>(fixture, output)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Own : RelationalFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ComplexColumnsFixture : ComplexTableSplittingRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class ComplexColumnsBulkUpdate(ComplexColumnsFixture fixture, ITestOutputHelper output)
    : ComplexTableSplittingBulkUpdateRelationalTestBase<ComplexColumnsFixture>(fixture, output);

public class ComplexColumnsMiscellaneous(ComplexColumnsFixture fixture, ITestOutputHelper output)
    : ComplexTableSplittingMiscellaneousRelationalTestBase<ComplexColumnsFixture>(fixture, output);

public class ComplexColumnsPrimitiveCollection(ComplexColumnsFixture fixture, ITestOutputHelper output)
    : ComplexTableSplittingPrimitiveCollectionRelationalTestBase<ComplexColumnsFixture>(fixture, output);

public class ComplexColumnsProjection(ComplexColumnsFixture fixture, ITestOutputHelper output)
    : ComplexTableSplittingProjectionRelationalTestBase<ComplexColumnsFixture>(fixture, output);

public class ComplexColumnsStructuralEquality(ComplexColumnsFixture fixture, ITestOutputHelper output)
    : ComplexTableSplittingStructuralEqualityRelationalTestBase<ComplexColumnsFixture>(fixture, output);

public class TablePerHierarchy(TablePerHierarchy.Own fixture, ITestOutputHelper output)
    : TPHInheritanceQueryTestBase<TablePerHierarchy.Own>(fixture, output)
{
    public class Own : TPHInheritanceQueryFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class TablePerConcreteType(TablePerConcreteType.Own fixture, ITestOutputHelper output)
    : TPCInheritanceQueryTestBase<TablePerConcreteType.Own>(fixture, output)
{
    protected override void UseTransaction(DatabaseFacade facade, IDbContextTransaction transaction) =>
        facade.UseTransaction(transaction.GetDbTransaction());

    public class Own : TPCInheritanceQueryFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class Bytes(Main.BasicTypesFixture fixture) : ByteArrayTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Enums(Main.BasicTypesFixture fixture) : EnumTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Guids(Main.BasicTypesFixture fixture) : GuidTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Dates(Main.BasicTypesFixture fixture) : DateOnlyTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Offsets(Main.BasicTypesFixture fixture)
    : DateTimeOffsetTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Times(Main.BasicTypesFixture fixture) : TimeOnlyTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Durations(Main.BasicTypesFixture fixture) : TimeSpanTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Arithmetic(Main.BasicTypesFixture fixture)
    : ArithmeticOperatorTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Bitwise(Main.BasicTypesFixture fixture)
    : BitwiseOperatorTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Comparisons(Main.BasicTypesFixture fixture)
    : ComparisonOperatorTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Logic(Main.BasicTypesFixture fixture)
    : LogicalOperatorTranslationsTestBase<Main.BasicTypesFixture>(fixture);

public class Transactions(Transactions.Own fixture) : TransactionTestBase<Transactions.Own>(fixture)
{
    protected override bool SnapshotSupported => true;

    protected override bool DirtyReadsOccur => false;

    protected override DbContext CreateContextWithConnectionString() =>
        new(
            Fixture
                .AddOptions(Stores.Use(new(), Stores.Connect(TestStore.Name)))
                .UseInternalServiceProvider(Fixture.ServiceProvider)
                .Options
        );

    public class Own : TransactionFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override async Task ReseedAsync()
        {
            await using DbContext context = CreateContext();
            await context.Set<TransactionCustomer>().ExecuteDeleteAsync();
            await context.Set<TransactionOrder>().ExecuteDeleteAsync();
            await SeedAsync((PoolableDbContext)context);
        }
    }
}
