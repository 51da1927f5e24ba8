using Loom.TestNodes;

namespace Loom.Server.Tests.Cli;

internal sealed record Customer(string Name, string Email, string City = "Oslo");

/// <summary>A node whose store an application uses through typed maps, and an operator through <c>loom map</c>.</summary>
internal abstract class WithMaps : WithNode
{
    /// <summary>Two customers, 42 and 7, with a unique index.</summary>
    protected async Task<(LoomMap<long, Customer> Map, LoomIndex ByEmail)> AddCustomersAsync()
    {
        LoomMap<long, Customer> map = new(Node.Store, "customers");
        LoomIndex byEmail = map.AddIndex("email", customer => customer.Email, unique: true);
        await map.PutAsync(42, new("Zoë", "zoe@x"));
        await map.PutAsync(7, new("Ann", "ann@x"));
        return (map, byEmail);
    }

    /// <summary>Returns the key of the customer with an address, and checks that the index has found it.</summary>
    protected static async Task<TKey> KeyByEmailAsync<TKey>(LoomMap<TKey, Customer> map, string email)
        where TKey : notnull
    {
        LoomQuery<TKey, Customer> query = map.Where(customer => customer.Email == email);
        Assert.That((await query.ExplainAsync()).IndexName, Is.EqualTo("email"));
        return (await query.WithKeys().SingleAsync()).Key;
    }

    protected Task<CommandRun> MapAsync(params string[] words) =>
        CommandRun.OfAsync(["--endpoints", Node.Endpoint, "--timeout", "60s", "map", .. words]);

    /// <summary>Returns the output of a command that must succeed.</summary>
    protected async Task<string> OutputAsync(params string[] words)
    {
        CommandRun run = await MapAsync(words);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run.Output;
    }

    protected async Task<string> RevisionAsync(string map, string key) =>
        (await OutputAsync("get", map, key)).Split('\n')[1].Split('\t')[1];

    protected async Task<CommandRun> CorrectAsync(string map, string key, string value) =>
        await MapAsync("put", map, key, value, "--if-revision", await RevisionAsync(map, key));

    protected static string[] KeysOf(string output) =>
        [.. output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t')[0])];
}
