using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Loom.EntityFrameworkCore.Tests.Support;

/// <summary>A context whose model is a function, so that each function plays one release of the same application.</summary>
internal sealed class BuiltDb(DbContextOptions options, Action<ModelBuilder> build) : DbContext(options)
{
    private Action<ModelBuilder> Build => build;

    public static DbContext On(
        ILoomStore store,
        Action<ModelBuilder> build,
        Action<DbContextOptionsBuilder>? options = null
    )
    {
        DbContextOptionsBuilder builder = new DbContextOptionsBuilder()
            .UseLoom(store)
            .ReplaceService<IModelCacheKeyFactory, ModelKeys>();
        options?.Invoke(builder);
        return new BuiltDb(builder.Options, build);
    }

    protected override void OnModelCreating(ModelBuilder modelBuilder) => build(modelBuilder);

    private sealed class ModelKeys : IModelCacheKeyFactory
    {
        public object Create(DbContext context, bool designTime) => (((BuiltDb)context).Build, designTime);
    }
}
