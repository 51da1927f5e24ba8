using System.Text.Json;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: the tools work on a member that hears no other, and say only what that member knows.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class WithoutQuorumTests
{
    private InProcessCluster<ServeRun> cluster = null!;

    [SetUp]
    public async Task StartAsync()
    {
        cluster = ServeKind.NewThree();
        await cluster.StartAllWithAsync("--bcrypt-cost", "4", "--audit-retention-bytes", "1048576");
        await UntilAsync(0, "put a 1");
    }

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task An_outage_is_the_headline_and_a_lone_member_speaks_only_of_itself()
    {
        JsonElement well = JsonElement.Parse((await UntilAsync(0, "status -o json")).Output);
        Assert.That(well.GetProperty("can_lose_datacenter").GetBoolean(), Is.True);

        await cluster.StopAsync(2);
        await UntilAsync(9, "status -o table", "No member in south responds.\ncluster ");

        await cluster.StopAsync(1);
        CommandRun status = await UntilAsync(
            5,
            "status -o table",
            "east1 hears no other member. They may be working.\n"
        );
        CommandRun doctor = await UntilAsync(9, "doctor -o table", "member-unknown");
        CommandRun explained = await LoomAsync("explain LOOM1007");
        Assert.That(status.Output, Does.Contain("seen by east1"));
        Assert.That(
            status.Output + doctor.Output + explained.Output,
            Does.Not.Contain("loom recover").And.Not.Contain("member-down")
        );

        // A backup without a quorum is in the events at once, and in the audit feed when the quorum is back.
        await UntilAsync(0, $"backup save {cluster.At("saved")} --force");
        await UntilAsync(0, "events", "reads a backup");
        cluster.Start(1);
        await UntilAsync(0, "audit", "anonymous\tbackup\tmember=east1");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_tools_work_on_a_member_that_is_cut_off_and_an_old_password_opens_only_what_it_has()
    {
        await EnableUsersAsync();
        await CutEastOffAsync();
        await UntilAsync(9, "status --user root:old", "critical member-cut-off: east1");
        await UntilAsync(9, "doctor --user root:old", "member-cut-off\teast1");

        // East does not know the token that west gives.
        await UntilAsync(9, "status --user root:old", "east1\tvoter, no quorum", member: 1);

        await CtlAsync("--user root:old user passwd root --interactive=false", "new");
        await UntilAsync(0, "put a 2 --user root:new", member: 1);

        await UntilAsync(0, "get a --consistency s --user root:old", "a\t1\n");
        await UntilAsync(0, "events --user root:old", "east1");
        await UntilAsync(0, $"backup save {cluster.At("saved")} --force --user root:old", "keys\t1");
        await UntilAsync(0, $"debug collect --file {cluster.At("report")} --force --wait 2s --user root:old");
        await UntilAsync(5, "put a 3 --user root:old");
        Assert.That((await LoomAsync("status --user root:wrong")).Code, Is.EqualTo(1));

        string token = await PageLoginAsync("old");
        Assert.That(await ReadAsync(0, token), Is.EqualTo("1"));
        Assert.That(await ReadAsync(1, token), Is.EqualTo(nameof(StatusCode.Unauthenticated)));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_local_token_ends_when_its_member_learns_of_the_new_password()
    {
        await EnableUsersAsync();
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        string token = await PageLoginAsync("old");
        cluster.Start(1);
        await CtlAsync("--user root:old user passwd root --interactive=false", "new");
        await UntilAsync(0, "put a 2 --user root:new");

        Assert.That(await ReadAsync(0, token), Is.EqualTo(nameof(StatusCode.Unauthenticated)));
    }

    /// <summary>East returns with TLS on another peer port. No member hears it, and its client port works.</summary>
    private async Task CutEastOffAsync()
    {
        await cluster.StopAsync(0);
        string[] certificates = ["--peer-auto-tls", "--listen-peer-urls", $"https://127.0.0.1:{FreePorts.Take()}"];
        cluster.Start(0, certificates);
        await UntilAsync(5, "get a --user root:old");
    }

    private async Task EnableUsersAsync()
    {
        await CtlAsync("user add root:old");
        await CtlAsync("auth enable");
        await UntilAsync(0, "get a --user root:old");
    }

    /// <summary>Asks west. An election may interrupt a call, so it is repeated until it is done, or was done before.</summary>
    private Task<string> CtlAsync(string line, string input = "")
    {
        Interop.Require("etcdctl");
        string command = $"echo {input} | etcdctl --endpoints {cluster.Endpoint(1)} {line} 2>&1 && echo done";
        return Wait.UntilAsync(
            () => Task.FromResult(Interop.Run("sh", ["-c", command], mayFail: true)),
            output =>
                ((string[])["done", "already exists", "authentication failed", "user name is empty"]).Any(
                    output.Contains
                )
        );
    }

    private async Task<string> PageLoginAsync(string password)
    {
        using HttpClient http = new() { DefaultRequestHeaders = { { "x-loom-page", "1" } } };
        using StringContent body = new($$"""{"user":"root","password":"{{password}}"}""");
        using HttpResponseMessage response = await http.PostAsync(
            new Uri($"{cluster.ClientUrl(0)}/loom/api/login"),
            body
        );
        JsonElement json = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        return json.GetProperty("token").GetString()!;
    }

    /// <summary>The value of a local read, or the status of its refusal.</summary>
    private async Task<string> ReadAsync(int member, string token)
    {
        using GrpcChannel channel = GrpcChannel.ForAddress(cluster.ClientUrl(member));
        RangeRequest request = new() { Key = Google.Protobuf.ByteString.CopyFromUtf8("a"), Serializable = true };
        try
        {
            RangeResponse response = await new KV.KVClient(channel).RangeAsync(
                request,
                new Metadata { { "token", token } }
            );
            return response.Kvs[0].Value.ToStringUtf8();
        }
        catch (RpcException refused)
        {
            return refused.StatusCode.ToString();
        }
    }

    private Task<CommandRun> LoomAsync(string line, int member = 0) =>
        CommandRun.OfAsync(["--endpoints", cluster.Endpoint(member), .. line.Split(' ')]);

    private Task<CommandRun> UntilAsync(int code, string line, string output = "", int member = 0) =>
        Wait.UntilAsync(
            () => LoomAsync(line, member),
            run => run.Code == code && run.Output.Contains(output, StringComparison.Ordinal),
            run => $"loom {line}: {run}"
        );
}
