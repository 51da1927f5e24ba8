using System.Text;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Each test has a node of its own. Its first write is revision 2, and its leases never end by time.</summary>
internal abstract class WithNode
{
    protected TestNode Node { get; private set; } = null!;

    [SetUp]
    public async Task StartNodeAsync() =>
        Node = await TestNode.StartAsync(options: new LoomOptions { PasswordCost = 4 });

    [TearDown]
    public async Task StopNodeAsync() => await Node.DisposeAsync();

    /// <summary>The words of the line are split at spaces.</summary>
    protected Task<CommandRun> LoomAsync(string line) =>
        CommandRun
            .OfAsync(new() { ["LOOM_ENDPOINTS"] = Node.Endpoint }, ["--timeout", "60s", .. line.Split(' ')])
            .WaitAsync(TimeSpan.FromMinutes(2));

    protected async Task PutAsync(string key, string value) =>
        await Node.Store.PutAsync(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));

    protected async Task DeleteAsync(string key) =>
        await Node.Store.DeleteAsync(KeyRange.Single(Encoding.UTF8.GetBytes(key)));

    protected async Task CompactAsync(long revision) =>
        await Node.Kv.CompactAsync(new CompactionRequest { Revision = revision });

    /// <summary>Enables users: root, and ann who may read and write the prefix a. Both have the password pw.</summary>
    protected void EnableUsers()
    {
        string[] lines =
        [
            "user add root:pw",
            "user grant-role root root",
            "user add ann:pw",
            "role add r",
            "role grant-permission r readwrite a --prefix",
            "user grant-role ann r",
            "auth enable",
        ];
        foreach (string line in lines)
        {
            Ctl(line);
        }
    }

    protected string Ctl(string line) => Interop.Run("etcdctl", ["--endpoints", Node.Endpoint, .. line.Split(' ')]);
}
