using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>What <c>UseLoom</c> has set. All databases share EF Core's services, and with them its cache of plans.</summary>
internal sealed class LoomOptionsExtension : RelationalOptionsExtension, IHasQueryOptions
{
    private ParameterTranslationMode? chosenMode;

    public LoomOptionsExtension() { }

    private LoomOptionsExtension(LoomOptionsExtension other)
        : base(other)
    {
        Database = other.Database;
        MaxQueryBytes = other.MaxQueryBytes;
        Freshness = other.Freshness;
        Queries = other.Queries;
        chosenMode = other.chosenMode;
    }

    public LoomDatabase? Database { get; private set; }

    public long MaxQueryBytes { get; private set; } = QueryMeter.DefaultMaxBytes;

    public QueryFreshness Freshness { get; private set; }

    public QueryOptions Queries { get; private set; }

    /// <summary>With a parameter for each element, EF Core would build and keep a plan for each length of a list.</summary>
    public override ParameterTranslationMode ParameterizedCollectionMode =>
        chosenMode ?? ParameterTranslationMode.Parameter;

    public override DbContextOptionsExtensionInfo Info => field ??= new Description(this);

    public LoomOptionsExtension WithDatabase(LoomDatabase database)
    {
        LoomOptionsExtension changed = (LoomOptionsExtension)WithConnection(null).WithConnectionString(database.Name);
        changed.Database = database;
        return changed;
    }

    public LoomOptionsExtension WithMaxQueryBytes(long bytes) => new(this) { MaxQueryBytes = bytes };

    public LoomOptionsExtension WithFreshness(QueryFreshness freshness) => new(this) { Freshness = freshness };

    public LoomOptionsExtension WithQueries(QueryOptions queries) => new(this) { Queries = queries };

    public override RelationalOptionsExtension WithUseParameterizedCollectionMode(
        ParameterTranslationMode parameterizedCollectionMode
    ) => new LoomOptionsExtension(this) { chosenMode = parameterizedCollectionMode };

    public override void ApplyServices(IServiceCollection services) => ProviderServices.AddTo(services);

    protected override RelationalOptionsExtension Clone() => new LoomOptionsExtension(this);

    private sealed class Description(LoomOptionsExtension extension) : RelationalExtensionInfo(extension)
    {
        /// <summary>A context whose queries mean something else needs a cache of its own.</summary>
        public override int GetServiceProviderHashCode() =>
            HashCode.Combine(base.GetServiceProviderHashCode(), extension.Queries);

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) =>
            base.ShouldUseSameServiceProvider(other)
            && other.Extension is LoomOptionsExtension { Queries: var queries }
            && queries == extension.Queries;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["Loom"] = "1";
    }
}
