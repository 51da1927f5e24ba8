using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>What <c>UseLoom</c> has set. None of it changes EF Core's services, so all databases share those.</summary>
internal sealed class LoomOptionsExtension : RelationalOptionsExtension
{
    public LoomOptionsExtension() { }

    private LoomOptionsExtension(LoomOptionsExtension other)
        : base(other)
    {
        Database = other.Database;
        MaxQueryBytes = other.MaxQueryBytes;
    }

    public LoomDatabase? Database { get; private set; }

    public long MaxQueryBytes { get; private set; } = QueryMeter.DefaultMaxBytes;

    public override DbContextOptionsExtensionInfo Info => field ??= new Description(this);

    public LoomOptionsExtension WithDatabase(LoomDatabase database)
    {
        LoomOptionsExtension changed = (LoomOptionsExtension)WithConnection(null).WithConnectionString(database.Name);
        changed.Database = database;
        return changed;
    }

    public LoomOptionsExtension WithMaxQueryBytes(long bytes) => new(this) { MaxQueryBytes = bytes };

    public override void ApplyServices(IServiceCollection services) => ProviderServices.AddTo(services);

    protected override RelationalOptionsExtension Clone() => new LoomOptionsExtension(this);

    private sealed class Description(LoomOptionsExtension extension) : RelationalExtensionInfo(extension)
    {
        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["Loom"] = "1";
    }
}
