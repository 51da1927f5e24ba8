using Loom.Client.Tests.Support;
using Loom.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Client.Tests.Contract;

/// <summary>The contract of <see cref="ILoomStore"/>: each test runs on each kind of store, and has its own keys.</summary>
[TestFixture(StoreRole.TestStore)]
[TestFixture(StoreRole.Voter)]
[TestFixture(StoreRole.Observer)]
[TestFixture(StoreRole.ClientOfFollower)]
[TestFixture(StoreRole.ClientOfObserver)]
internal abstract class ContractFixture(StoreRole kind)
{
    private IAsyncDisposable? owned;
    private TestServer? server;

    protected ILoomStore Store { get; private set; } = null!;

    /// <summary>All keys of the running test begin so.</summary>
    protected string Prefix { get; private set; } = "";

    protected bool IsOnTestStore => kind == StoreRole.TestStore;

    protected KeyRange All => KeyRange.Prefix(Prefix);

    [OneTimeSetUp]
    public void Open()
    {
        if (kind == StoreRole.TestStore)
        {
            LoomTestStore memory = new();
            (owned, Store) = (memory, memory.Store);
            return;
        }

        server = kind is StoreRole.Observer or StoreRole.ClientOfObserver
            ? SharedServers.Observer
            : SharedServers.Follower;
        server.BeforeLoss = kind == StoreRole.ClientWithLosses ? () => Task.CompletedTask : null;
        Store = kind is StoreRole.Voter or StoreRole.Observer ? server.Store : server.Connect();
        owned = Store as LoomClient;
    }

    [SetUp]
    public void TakeKeys() => Prefix = $"{Guid.NewGuid():N}/";

    [OneTimeTearDown]
    public async Task CloseAsync()
    {
        server?.BeforeLoss = null;
        await (owned?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    protected byte[] Key(string name) => Steps.Bytes(Prefix + name);

    /// <summary>As "name=value".</summary>
    protected string Show(KeyValue? pair) =>
        pair is null ? "none" : $"{Steps.Text(pair.Key)[Prefix.Length..]}={Steps.Text(pair.Value)}";

    protected async Task<string> ShowAllAsync(RangeQuery? query = null) =>
        string.Join(' ', (await Store.RangeAsync(query ?? new RangeQuery(All))).KeyValues.Select(Show));

    /// <summary>Starts a host whose services use the store of this fixture.</summary>
    protected async Task<IHost> StartHostAsync(Action<LoomBuilder, HostApplicationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(Store);
        configure(builder.Services.AddLoomClient(), builder);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
