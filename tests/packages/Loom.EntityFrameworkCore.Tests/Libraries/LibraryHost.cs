using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.EntityFrameworkCore.Tests.Libraries;

/// <summary>The services of an application that uses a library, on an empty test store.</summary>
internal sealed class LibraryHost<TContext> : IAsyncDisposable
    where TContext : DbContext
{
    private readonly LoomTestStore test = new();
    private readonly List<AsyncServiceScope> scopes = [];
    private readonly ServiceProvider provider;

    public LibraryHost(Action<IServiceCollection> addLibrary)
    {
        ServiceCollection services = new();
        services.AddLogging().AddSingleton<ILoomStore>(test.Store);
        services.AddDbContext<TContext>((s, options) => options.UseLoom(s.GetRequiredService<ILoomStore>()));
        addLibrary(services);
        provider = services.BuildServiceProvider(validateScopes: true);
    }

    /// <summary>Returns a service as a new request gets it, so its context has not seen any row.</summary>
    public T Fresh<T>()
        where T : notnull
    {
        lock (scopes)
        {
            scopes.Add(provider.CreateAsyncScope());
            return scopes[^1].ServiceProvider.GetRequiredService<T>();
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (AsyncServiceScope scope in scopes)
        {
            await scope.DisposeAsync();
        }

        await provider.DisposeAsync();
        await test.DisposeAsync();
    }
}
