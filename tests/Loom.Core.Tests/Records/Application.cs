using Loom.Core.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Core.Tests.Records;

/// <summary>One running process of an application that has declared the map "users".</summary>
internal sealed class Application(IHost host) : IAsyncDisposable
{
    private bool hasStopped;

    public Users Users => host.Services.GetRequiredService<Users>();

    /// <param name="process">Where it runs.</param>
    /// <param name="declare">Adds the indexes of this version of the application.</param>
    public static async Task<Application> StartAsync(SuiteProcess process, Action<Users> declare)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddSingleton(declare).AddLoom().AddMap<Users>().Services.UseSuiteStore(process);
        IHost host = builder.Build();
        await host.StartAsync();
        Users users = host.Services.GetRequiredService<Users>();
        await Wait.UntilAsync(
            () => users.Layout.Indexes.All.All(own => own.In(IndexesOf(process.Store)) is not null),
            "its indexes are defined"
        );
        return new(host);
    }

    /// <summary>Waits until the stored indexes are these. Each is its name, and then "built" if it is so.</summary>
    public static Task UntilIndexesAsync(ILoomStore store, params string[] expected) =>
        Wait.UntilAsync(() => Describe(store).SequenceEqual(expected), () => string.Join(", ", Describe(store)));

    public static StoredIndex[] IndexesOf(ILoomStore store) => store.Local().IndexesOf("users");

    public async ValueTask DisposeAsync()
    {
        if (!hasStopped)
        {
            hasStopped = true;
            await host.StopAsync();
            host.Dispose();
        }
    }

    private static IEnumerable<string> Describe(ILoomStore store) =>
        IndexesOf(store).Select(one => $"{one.Name}{(one.IsBuilt ? " built" : "")}").Order();
}

internal sealed class Users : LoomMap<int, User>
{
    public Users(ILoomStore store, Action<Users> declare)
        : base(store, "users") => declare(this);

    public LoomQuery<int, User> WithAge(int age) => Where(user => user.Age == age);

    public LoomQuery<int, User> WithEmail(string email) => Where(user => user.Email == email);

    public void Remove(string index) => RemoveIndex(index);
}
