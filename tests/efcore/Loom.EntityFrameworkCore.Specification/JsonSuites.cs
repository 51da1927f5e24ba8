using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Associations.ComplexJson;
using Microsoft.EntityFrameworkCore.Query.Associations.OwnedJson;
using Microsoft.EntityFrameworkCore.TestModels.JsonQuery;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Specification.Further;

public class JsonQueries(JsonQueries.Own fixture) : JsonQueryRelationalTestBase<JsonQueries.Own>(fixture)
{
    // The suite leaves these seeds to each provider, because they insert JSON that only SQL text can write.
    protected override Task Seed30028(DbContext ctx) => ctx.Database.ExecuteSqlRawAsync("INSERT");

    protected override Task Seed33046(DbContext ctx) => ctx.Database.ExecuteSqlRawAsync("INSERT");

    protected override Task SeedBadJsonProperties(ContextBadJsonProperties ctx) =>
        ctx.Database.ExecuteSqlRawAsync("INSERT");

    protected override Task SeedJunkInJson(DbContext ctx) => ctx.Database.ExecuteSqlRawAsync("INSERT");

    protected override Task SeedNotICollection(DbContext ctx) => ctx.Database.ExecuteSqlRawAsync("INSERT");

    protected override Task SeedShadowProperties(DbContext ctx) => ctx.Database.ExecuteSqlRawAsync("INSERT");

    protected override Task SeedTrickyBuffering(DbContext ctx) => ctx.Database.ExecuteSqlRawAsync("INSERT");

    public class Own : JsonQueryRelationalFixture
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            NestedLists.Ignore(modelBuilder);
        }
    }
}

public class JsonUpdates(JsonUpdates.Own fixture) : JsonUpdateTestBase<JsonUpdates.Own>(fixture)
{
    protected override void ClearLog() => Fixture.TestSqlLoggerFactory.Clear();

    public class Own : JsonUpdateFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;

        public override DbContextOptionsBuilder AddOptions(DbContextOptionsBuilder builder) =>
            base.AddOptions(builder).ConfigureWarnings(all => all.Ignore(CoreEventId.AccidentalScalarCollection));

        protected override void OnModelCreating(ModelBuilder modelBuilder, DbContext context)
        {
            base.OnModelCreating(modelBuilder, context);
            NestedLists.Ignore(modelBuilder);
        }
    }
}

public class ComplexCollectionUpdates(ComplexCollectionUpdates.Own fixture)
    : ComplexCollectionJsonUpdateTestBase<ComplexCollectionUpdates.Own>(fixture)
{
    public class Own : ComplexCollectionJsonUpdateFixtureBase
    {
        protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
    }
}

public class ComplexJsonFixture : ComplexJsonRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class ComplexJsonBulkUpdate(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonBulkUpdateRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class ComplexJsonCollection(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonCollectionRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class ComplexJsonMiscellaneous(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonMiscellaneousRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class ComplexJsonPrimitiveCollection(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonPrimitiveCollectionRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class ComplexJsonProjection(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonProjectionRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class ComplexJsonSetOperations(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonSetOperationsRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class ComplexJsonStructuralEquality(ComplexJsonFixture fixture, ITestOutputHelper output)
    : ComplexJsonStructuralEqualityRelationalTestBase<ComplexJsonFixture>(fixture, output);

public class OwnedJsonFixture : OwnedJsonRelationalFixtureBase
{
    protected override ITestStoreFactory TestStoreFactory => Stores.Instance;
}

public class OwnedJsonBulkUpdate(OwnedJsonFixture fixture, ITestOutputHelper output)
    : OwnedJsonBulkUpdateRelationalTestBase<OwnedJsonFixture>(fixture, output);

public class OwnedJsonCollection(OwnedJsonFixture fixture, ITestOutputHelper output)
    : OwnedJsonCollectionRelationalTestBase<OwnedJsonFixture>(fixture, output);

public class OwnedJsonMiscellaneous(OwnedJsonFixture fixture, ITestOutputHelper output)
    : OwnedJsonMiscellaneousRelationalTestBase<OwnedJsonFixture>(fixture, output);

public class OwnedJsonPrimitiveCollection(OwnedJsonFixture fixture, ITestOutputHelper output)
    : OwnedJsonPrimitiveCollectionRelationalTestBase<OwnedJsonFixture>(fixture, output);

public class OwnedJsonProjection(OwnedJsonFixture fixture, ITestOutputHelper output)
    : OwnedJsonProjectionRelationalTestBase<OwnedJsonFixture>(fixture, output);

public class OwnedJsonStructuralEquality(OwnedJsonFixture fixture, ITestOutputHelper output)
    : OwnedJsonStructuralEqualityRelationalTestBase<OwnedJsonFixture>(fixture, output);

/// <summary>EF Core maps no list of lists for any relational provider.</summary>
internal static class NestedLists
{
    public static void Ignore(ModelBuilder model)
    {
        foreach (
            IMutableEntityType entity in model
                .Model.GetEntityTypes()
                .Where(one => one.ClrType == typeof(JsonEntityAllTypes) || one.ClrType == typeof(JsonOwnedAllTypes))
        )
        {
            foreach (
                string name in entity
                    .ClrType.GetProperties()
                    .Select(one => one.Name)
                    .Where(one => one.EndsWith("CollectionCollection", StringComparison.Ordinal))
            )
            {
                entity.RemoveProperty(name);
                entity.AddIgnored(name);
            }
        }
    }
}
