using Loom.Testing;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Support;

/// <summary>Gives each test a store in memory, and contexts that end with the test.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public abstract class ShopTests
{
    private readonly List<DbContext> contexts = [];

    protected LoomTestStore Test { get; } = new();

    protected LoomStore Store => Test.Store;

    [TearDown]
    public async Task CloseAsync()
    {
        foreach (DbContext context in contexts)
        {
            await context.DisposeAsync();
        }

        await Test.DisposeAsync();
    }

    /// <summary>Returns the error of the database that a call throws, by itself or inside EF Core's.</summary>
    protected static async Task<LoomDbException> FailureOfAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (Exception error)
            when ((error as LoomDbException ?? error.InnerException as LoomDbException) is { } cause)
        {
            return cause;
        }

        throw new AssertionException("The call has succeeded.");
    }

    protected static async Task<string> StateOfAsync(Func<Task> call) => (await FailureOfAsync(call)).SqlState;

    protected ShopDb Open(Action<LoomDbContextOptionsBuilder>? options = null) => Keep(ShopDb.On(Store, options));

    /// <summary>Opens a context with a model of its own, as another release of an application has.</summary>
    protected DbContext OpenModel(Action<ModelBuilder> build, Action<DbContextOptionsBuilder>? options = null) =>
        Keep(BuiltDb.On(Store, build, options));

    /// <summary>The same in another process, which the test can kill.</summary>
    protected DbContext OpenModel(LoomTestProcess process, Action<ModelBuilder> build) =>
        Keep(BuiltDb.On(process.Store, build));

    protected async Task<T> SaveAsync<T>(T entity)
        where T : class
    {
        await using ShopDb db = ShopDb.On(Store);
        db.Add(entity);
        await db.SaveChangesAsync();
        return entity;
    }

    protected async Task SaveManyAsync(IEnumerable<object> entities)
    {
        foreach (object[] some in entities.Chunk(2500))
        {
            await using ShopDb db = ShopDb.On(Store);
            db.AddRange(some);
            await db.SaveChangesAsync();
        }
    }

    protected long LockEntries() => Store.Range(KeyRange.Prefix("loom/rows/")).TotalCount;

    protected Task UntilLockEntriesAsync(int count) =>
        Wait.UntilAsync(() => LockEntries() == count, () => $"{LockEntries()} entries");

    private T Keep<T>(T context)
        where T : DbContext
    {
        lock (contexts)
        {
            contexts.Add(context);
        }

        return context;
    }
}
