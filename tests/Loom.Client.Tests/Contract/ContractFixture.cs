using Loom.Client.Tests.Support;
using Loom.TestNodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Client.Tests.Contract;

/// <summary>Opens a <see cref="SuiteStore"/> before each test, and has short forms for its keys.</summary>
internal abstract class ContractFixture
{
    /// <summary>All keys of a test begin so.</summary>
    protected const string Prefix = "contract/";

    protected static KeyRange All => KeyRange.Prefix(Prefix);

    protected SuiteStore Suite { get; private set; }

    protected ILoomStore Store => Suite.Store;

    [SetUp]
    public void Open() => Suite = new SuiteStore();

    [TearDown]
    public async Task CloseAsync() => await Suite.DisposeAsync();

    protected static byte[] Key(string name) => Steps.Bytes(Prefix + name);

    /// <summary>As "name=value".</summary>
    protected static string Show(KeyValue? pair) =>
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
