using Microsoft.EntityFrameworkCore.BulkUpdates;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.TestModels.Northwind;

namespace Loom.EntityFrameworkCore.Specification.Main;

public class NorthwindDb(DbContextOptions options) : NorthwindRelationalContext(options);

public class NorthwindFixture : NorthwindQueryRelationalFixture<NoopModelCustomizer>
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

    protected override Type ContextType => typeof(NorthwindDb);
}

public class Where(NorthwindFixture fixture) : NorthwindWhereQueryRelationalTestBase<NorthwindFixture>(fixture);

public class Select(NorthwindFixture fixture) : NorthwindSelectQueryRelationalTestBase<NorthwindFixture>(fixture);

public class Join(NorthwindFixture fixture) : NorthwindJoinQueryRelationalTestBase<NorthwindFixture>(fixture);

public class Include(NorthwindFixture fixture) : NorthwindIncludeQueryRelationalTestBase<NorthwindFixture>(fixture);

public class GroupBy(NorthwindFixture fixture) : NorthwindGroupByQueryRelationalTestBase<NorthwindFixture>(fixture);

public class Navigations(NorthwindFixture fixture)
    : NorthwindNavigationsQueryRelationalTestBase<NorthwindFixture>(fixture);

public class Miscellaneous(NorthwindFixture fixture)
    : NorthwindMiscellaneousQueryRelationalTestBase<NorthwindFixture>(fixture);

public class AggregateOperators(NorthwindFixture fixture)
    : NorthwindAggregateOperatorsQueryRelationalTestBase<NorthwindFixture>(fixture);

public class Functions(NorthwindFixture fixture) : NorthwindFunctionsQueryRelationalTestBase<NorthwindFixture>(fixture);

public class SetOperations(NorthwindFixture fixture)
    : NorthwindSetOperationsQueryRelationalTestBase<NorthwindFixture>(fixture);

public class SplitInclude(NorthwindFixture fixture) : NorthwindSplitIncludeQueryTestBase<NorthwindFixture>(fixture);

public class QueryFilters(QueryFilters.Own fixture) : NorthwindQueryFiltersQueryTestBase<QueryFilters.Own>(fixture)
{
    public class Own : NorthwindQueryRelationalFixture<NorthwindQueryFiltersCustomizer>
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override Type ContextType => typeof(NorthwindDb);
    }
}

public class BulkUpdates(BulkUpdates.Own fixture, ITestOutputHelper output)
    : NorthwindBulkUpdatesRelationalTestBase<BulkUpdates.Own>(fixture, output)
{
    public class Own : NorthwindBulkUpdatesRelationalFixture<NoopModelCustomizer>
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override Type ContextType => typeof(NorthwindDb);
    }
}
